#include "data/counters/arithmetic/group_code.h"

#include <string.h>

#include "common/base/smaller.h"

/* The one-byte codes that stand for 64-bit words: the first code of each kind. */
enum {
    CODE_LITERAL = 0, /* CODE_LITERAL + r: the word follows in full, and is put into cache entry r */
    CODE_REGISTER = 64,
    CODE_NAME = 128,  /* CODE_NAME + k stands for the hash of the group's k-th `of` value */
    CODE_WHOLE = 136, /* CODE_WHOLE + k stands for the double k */
    CODE_HIGH = 224,  /* CODE_HIGH + k stands for the integer (k + 1) * 2^32 */
    CODE_NEVER = 255  /* stands for -INFINITY */
};
enum { WORD = sizeof(uint64_t), MOST_NUMBER_BYTES = 10, REGISTER_BITS = 6, MOST_NAMES = CODE_WHOLE - CODE_NAME };
static const uint64_t NEVER = 0xfff0000000000000;

static uint64_t word_of_whole(unsigned n)
{
    const double x = n;
    uint64_t word;
    memcpy(&word, &x, WORD);
    return word;
}

/* ---- writing ---- */

struct encoder {
    const uint64_t *name;
    size_t n_name;
    uint64_t filled; /* bit r is set if entry r of the cache of recent words is in use */
    uint64_t *registers;
};

static unsigned char *put_number(unsigned char *to, uint64_t n)
{
    for (; n >= 0x80; n >>= 7) *to++ = (unsigned char)(n | 0x80);
    *to++ = (unsigned char)n;
    return to;
}

/* Returns the one-byte code of a 64-bit word if it has a fixed one, as small whole numbers and the hashes of the
 * group's `of` values do. Otherwise it returns 0, and the caller encodes the word through its cache of recent words. */
static inline uint64_t fixed_code(const struct encoder *e, uint64_t word)
{
    double x;
    if ((uint32_t)word) {
        for (size_t k = 0; k < e->n_name; k++)
            if (word == e->name[k]) return CODE_NAME + k;
        return 0;
    }
    if (word == NEVER) return CODE_NEVER;
    if ((word >> 32) - 1 < CODE_NEVER - CODE_HIGH) return CODE_HIGH + (word >> 32) - 1;
    if (word >= word_of_whole(CODE_HIGH - CODE_WHOLE)) return 0;
    memcpy(&x, &word, WORD);
    return word_of_whole((unsigned)x) == word ? CODE_WHOLE + (unsigned)x : 0;
}

static inline unsigned char *put_words(struct encoder *e, unsigned char *to, const void *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t word;
        memcpy(&word, (const char *)words + i * WORD, WORD);
        const uint64_t fixed = fixed_code(e, word);
        const uint64_t r = word * UINT64_C(0x9e3779b97f4a7c15) >> (64 - REGISTER_BITS);
        if (fixed || (e->filled >> r & 1 && e->registers[r] == word)) {
            *to++ = (unsigned char)(fixed ? fixed : CODE_REGISTER + r);
            continue;
        }
        e->filled |= UINT64_C(1) << r;
        e->registers[r] = word;
        *to++ = (unsigned char)(CODE_LITERAL + r);
        memcpy(to, &word, WORD);
        to += WORD;
    }
    return to;
}

void group_code_add(const uint64_t *name, size_t n_name, const struct marked_state *states, size_t n,
                    struct buffer *block)
{
    uint64_t registers[1 << REGISTER_BITS];
    struct encoder e = {name, smaller(n_name, MOST_NAMES), 0, registers};
    size_t most = n_name * WORD + (2 * n + 1) * MOST_NUMBER_BYTES;
    for (size_t i = 0; i < n; i++) most += (states[i].state.n / WORD + states[i].n_marks) * (WORD + 1);
    unsigned char *head = (unsigned char *)buffer_extend(block, most);
    if (!head) return;
    memcpy(head, name, n_name * WORD);
    head += n_name * WORD;
    unsigned char *body = head + MOST_NUMBER_BYTES, *to = body;
    for (const struct marked_state *s = states; s < states + n; s++) {
        to = put_number(put_number(to, s->state.n / WORD), s->n_marks);
        to = put_words(&e, to, s->state.s, s->state.n / WORD);
        to = put_words(&e, to, s->marks, s->n_marks);
    }
    const size_t bytes = (size_t)(to - body);
    head = put_number(head, bytes);
    memmove(head, body, bytes);
    block->n = (size_t)((char *)head - block->text) + bytes;
}

void group_code_add_empty(const struct coded_group *g, size_t n_name, struct buffer *block)
{
    buffer_add(block, g->bytes.s, n_name * WORD);
    buffer_add(block, "", 1);
}

/* ---- reading ---- */

void group_decoder_begin(struct group_decoder *d)
{
    *d = (struct group_decoder){0};
    for (unsigned c = CODE_WHOLE; c < CODE_HIGH; c++) d->words[c] = word_of_whole(c - CODE_WHOLE);
    for (uint64_t c = CODE_HIGH; c < CODE_NEVER; c++) d->words[c] = (c - CODE_HIGH + 1) << 32;
    d->words[CODE_NEVER] = NEVER;
}

static struct text skipped(struct text bytes, size_t n)
{
    return (struct text){bytes.s + n, bytes.n - n};
}

/* Reads a count, stored as a varint. It counts things that follow it, so one that exceeds the remaining bytes is
 * malformed. */
static inline bool take_number(struct text *bytes, uint64_t *out)
{
    *out = 0;
    for (unsigned shift = 0; bytes->n && shift < 64; shift += 7) {
        const uint64_t byte = (unsigned char)*bytes->s;
        *bytes = skipped(*bytes, 1);
        *out |= (byte & 0x7f) << shift;
        if (byte < 0x80) return *out <= bytes->n;
    }
    return false;
}

bool group_code_next(struct text *block, size_t n_name, struct coded_group *out)
{
    uint64_t hash = 0, part, bytes;
    if (block->n <= n_name * WORD) return false;
    for (size_t k = 0; k < n_name; k++) {
        memcpy(&part, block->s + k * WORD, WORD);
        hash = counter_key_add_part(hash, part);
    }
    struct text rest = skipped(*block, n_name * WORD);
    if (!take_number(&rest, &bytes)) return false;
    *out = (struct coded_group){hash, {block->s, block->n - rest.n + bytes}, {rest.s, bytes}};
    *block = skipped(rest, bytes);
    return true;
}

void group_decoder_enter(struct group_decoder *d, const struct coded_group *g, size_t n_name)
{
    for (size_t k = 0; k < n_name && k < MOST_NAMES; k++) memcpy(&d->words[CODE_NAME + k], g->bytes.s + k * WORD, WORD);
    d->group = g->states;
}

bool group_decoder_state(struct group_decoder *d, uint64_t *to, struct marked_state *out)
{
    struct text rest = d->group;
    uint64_t n_words, n_marks;
    if (!take_number(&rest, &n_words) || !take_number(&rest, &n_marks)) return false;
    for (size_t i = 0; i < n_words + n_marks; i++) {
        if (!rest.n) return false;
        unsigned code = (unsigned char)*rest.s;
        rest = skipped(rest, 1);
        if (code < CODE_REGISTER) {
            if (rest.n < WORD) return false;
            code += CODE_REGISTER;
            memcpy(&d->words[code], rest.s, WORD);
            rest = skipped(rest, WORD);
        }
        memcpy(&to[i], &d->words[code], WORD);
    }
    d->group = rest;
    *out = (struct marked_state){{(const char *)to, n_words * WORD}, to + n_words, n_marks};
    return true;
}
