#include "serve/infer/recommend/pages.h"

#include <string.h>

#include "common/base/hash.h"

enum {
    FORMAT = 'a',
    DIGIT_BITS = 6,
    GROUP = 5, /* base64url digits of an item's hash, or of the checksum, in a page token */
    MARK_BITS = GROUP * DIGIT_BITS,
    FRAME = 1 + GROUP, /* characters of a page token's format letter and checksum */
    MAX_TOKEN = FRAME + GROUP * MTPS_MAX_SHOWN,
    MARK_STEPS = 300 /* the cost of each item in a page token, towards a request's work limit (meter.h) */
};

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

static uint64_t mark_of(uint64_t hash)
{
    return hash >> (64 - MARK_BITS);
}

static uint64_t checksum_of(const char *text, size_t n)
{
    return mark_of(hash_bytes(text, n, 0));
}

/* Decodes an item's hash or the checksum from a page token, whose text has only base64url digits. */
static uint64_t read_group(const char *text)
{
    uint64_t value = 0;
    for (size_t i = 0; i < GROUP; i++) value = value << DIGIT_BITS | (uint64_t)(strchr(digits, text[i]) - digits);
    return value;
}

static void add_group(struct buffer *b, uint64_t value)
{
    char group[GROUP];
    for (size_t i = GROUP; i-- > 0; value >>= DIGIT_BITS) group[i] = digits[value % (1 << DIGIT_BITS)];
    buffer_add(b, group, GROUP);
}

static bool is_whole(const char *token, size_t n)
{
    if (n < FRAME || (n - FRAME) % GROUP != 0) return false;
    if (token[0] != FORMAT || strspn(token, digits) != n) return false;
    return read_group(token + n - GROUP) == checksum_of(token, n - GROUP);
}

static enum status check_token(const char *token, size_t n, struct error *err)
{
    if (n > MAX_TOKEN) {
        error_set(err, ST_USAGE, "after: the token is too long, because it can hold at most %d items", MTPS_MAX_SHOWN);
        return error_hint(err, ST_USAGE, "leave it out to begin with the first page");
    }
    if (is_whole(token, n)) return ST_OK;
    error_set(err, ST_USAGE, "after: the token is damaged");
    return error_hint(err, ST_USAGE,
                      "send the `next` of the previous page unchanged, "
                      "or leave it out to begin with the first page");
}

static enum status read_marks(struct pages *p, const char *token, size_t n, struct meter *meter, struct error *err)
{
    TRY(check_token(token, n, err));
    p->n_earlier = (n - FRAME) / GROUP;
    TRY(meter_add(meter, METER_VALUES, p->n_earlier * MARK_STEPS, err));
    for (size_t i = 0; i < p->n_earlier; i++)
        if (key_set_add(&p->marks, read_group(token + 1 + i * GROUP)) == SET_NONE)
            return mem_error(err, "the items of earlier pages", n);
    return ST_OK;
}

/* Builds the new token in the spare buffer, so a failed request leaves the last one as it was. */
enum status pages_begin(struct pages *p, const char *after, struct meter *meter, struct error *err)
{
    size_t n = after ? strnlen(after, MAX_TOKEN + 1) : 0;
    if (p->marks.n) key_set_clear(&p->marks);
    p->n_earlier = 0;
    if (n) TRY(read_marks(p, after, n, meter, err));
    buffer_clear(&p->spare);
    buffer_add(&p->spare, &(char){FORMAT}, 1);
    if (n) buffer_add(&p->spare, after + 1, n - FRAME);
    return ST_OK;
}

bool pages_have(const struct pages *p, uint64_t key)
{
    return key_set_find(&p->marks, mark_of(key)) != SET_NONE;
}

void pages_add(struct pages *p, uint64_t key)
{
    add_group(&p->spare, mark_of(key));
}

enum status pages_finish(struct pages *p, struct error *err)
{
    if (!p->spare.failed) add_group(&p->spare, checksum_of(p->spare.text, p->spare.n));
    if (p->spare.failed) return mem_error(err, "the token of the next page", p->spare.n);
    const struct buffer whole = p->spare;
    p->spare = p->token;
    p->token = whole;
    return ST_OK;
}

void pages_close(struct pages *p)
{
    buffer_close(&p->token);
    buffer_close(&p->spare);
    key_set_close(&p->marks);
}
