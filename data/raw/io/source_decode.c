/* Transcodes with iconv. */
#include "data/raw/io/source_decode.h"

#include <assert.h>
#include <errno.h>
#include <iconv.h>
#include <stdint.h>
#include <string.h>

#include "common/base/mem.h"

struct source_decode {
    iconv_t converter;
    char block[DECODE_BLOCK];
    size_t n; /* bytes not decoded yet */
    bool at_end;
    size_t width;     /* bytes of a code unit */
    bool has_euro;    /* the byte 0x80 is the euro sign, as in code page 936; GB18030 leaves it unused */
    bool needs_order; /* the text is UTF-16, and its first bytes have not yet shown the byte order */
};

/* The encodings' names for iconv. Some are supersets, because that is what programs really write. */
static const char *const names[] = {
    [ENCODING_UTF8] = "UTF-8",    [ENCODING_LATIN1] = "ISO-8859-1", [ENCODING_UTF16] = "UTF-16",
    [ENCODING_CP1252] = "CP1252", [ENCODING_CP1250] = "CP1250",     [ENCODING_CP1251] = "CP1251",
    [ENCODING_GBK] = "GB18030",   [ENCODING_BIG5] = "BIG5-HKSCS",   [ENCODING_SHIFT_JIS] = "CP932",
    [ENCODING_EUC_KR] = "CP949"};

enum status source_decode_open(enum encoding from, struct source_decode **out, struct error *err)
{
    struct source_decode *d = mem_zeroed(1, sizeof *d);
    if (!d) return mem_error(err, "text decoder", sizeof *d);
    d->width = from == ENCODING_UTF16 ? 2 : 1;
    d->needs_order = from == ENCODING_UTF16;
    d->has_euro = from == ENCODING_GBK;
    d->converter = iconv_open("UTF-8", names[from]);
    if ((intptr_t)d->converter != -1) {
        *out = d;
        return ST_OK;
    }
    mem_free(d);
    error_set(err, ST_USAGE, "this system's iconv does not support the encoding %s", names[from]);
    return error_hint(err, ST_USAGE, "convert the files: iconv -f %s -t UTF-8 FILE", names[from]);
}

void source_decode_close(struct source_decode *d)
{
    if (!d) return;
    iconv_close(d->converter);
    mem_free(d);
}

char *source_decode_buffer(struct source_decode *d, size_t *n)
{
    *n = sizeof d->block - d->n;
    return d->block + d->n;
}

void source_decode_add(struct source_decode *d, size_t n, bool at_end)
{
    assert(n <= sizeof d->block - d->n);
    d->n += n;
    d->at_end = at_end;
}

/* Settles the byte order of UTF-16. Without a byte order mark it is little-endian, as Windows writes it. GNU
 * libiconv would assume the opposite, so it is given a mark. A mark of UTF-32 selects that instead. */
static void choose_order(struct source_decode *d)
{
    char mark[] = "\xff\xfe", unused[8], *in = mark, *out = unused;
    size_t in_left = 2, out_left = sizeof unused;
    d->needs_order = false;
    if (d->n >= 4 && (!memcmp(d->block, "\xff\xfe\0\0", 4) || !memcmp(d->block, "\0\0\xfe\xff", 4))) {
        iconv_t wider = iconv_open("UTF-8", "UTF-32");
        if ((intptr_t)wider == -1) return; /* stays UTF-16, whose zero bytes are reported later */
        iconv_close(d->converter);
        d->converter = wider;
        d->width = 4;
        return;
    }
    if (memcmp(d->block, mark, 2) != 0 && memcmp(d->block, "\xfe\xff", 2) != 0)
        iconv(d->converter, &in, &in_left, &out, &out_left);
}

size_t source_decode_take(struct source_decode *d, char *to, size_t capacity)
{
    if (d->needs_order && d->n >= 2) choose_order(d);
    char *in = d->block, *out = to;
    size_t in_left = d->n, out_left = capacity;
    while (in_left && out_left) {
        if (iconv(d->converter, &in, &in_left, &out, &out_left) != (size_t)-1 || errno == E2BIG) break;
        if (errno == EINVAL && !d->at_end) break; /* the character continues in the next block */
        size_t skip = d->width < in_left ? d->width : in_left;
        const char *instead = d->has_euro && *in == '\x80' ? "\xe2\x82\xac" : "\xff";
        const size_t n = strlen(instead);
        if (out_left < n) break;
        in += skip;
        in_left -= skip;
        out = mempcpy(out, instead, n);
        out_left -= n;
    }
    memmove(d->block, in, in_left);
    d->n = in_left;
    return (size_t)(out - to);
}
