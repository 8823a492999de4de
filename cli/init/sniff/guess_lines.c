/* Reads the first lines of a file, whatever its encoding and compression. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_decode.h"
#include "data/raw/io/source_lines.h"

enum { MAX_BYTES = 4 << 20 };

static enum status read_lines(const char *path, enum encoding encoding,
                              struct first_lines *l, struct error *err)
{
    struct source_lines *source;
    l->n = 0;
    buffer_clear(&l->text);
    TRY(source_lines_open(path, encoding, &source, err));
    enum status st = ST_OK;
    while (st == ST_OK && l->n < MAX_LINES && l->text.n < MAX_BYTES) {
        enum source_line kind;
        struct text line;
        st = source_lines_next(source, &kind, &line, err);
        if (st != ST_OK || kind == LINE_END || kind == LINE_DAMAGED) break;
        if (kind == LINE_OK && memchr(line.s, '\0', line.n))
            st = error_set(err, ST_DATA,
                           "%s: the file contains binary data; expected a text format "
                           "such as CSV or JSON Lines, or Parquet",
                           path);
        else if (line.n && (kind == LINE_OK || (!l->n && line.s[0] == '['))) {
            l->number[l->n] = source_lines_number(source);
            l->v[l->n++].n = line.n;
            buffer_add(&l->text, line.s, line.n);
            buffer_puts(&l->text, "\n");
        }
    }
    source_lines_close(source);
    if (l->text.failed) return mem_error(err, "first lines", l->text.n);
    if (st == ST_OK && !l->n)
        st = error_set(err, ST_NOINPUT, "%s: the file is empty", path);
    const char *at = l->text.text;
    for (size_t i = 0; i < l->n; at += l->v[i++].n + 1) l->v[i].s = at;
    return st;
}

/* Latin-1 is the fallback because it accepts any bytes. */
static enum encoding encoding_of(struct text t)
{
    const char *name = source_decode_guess(t);
    for (size_t i = 0; name && i < sizeof guess_encodings / sizeof *guess_encodings; i++)
        if (i != ENCODING_UTF8 && !strcmp(name, guess_encodings[i]))
            return (enum encoding)i;
    return ENCODING_LATIN1;
}

/* A few invalid lines among valid UTF-8 do not change the encoding. They are bad rows,
 * which training reports. */
enum status guess_lines(const char *path, struct source_cfg *source,
                        struct first_lines *l, struct error *err)
{
    TRY(read_lines(path, ENCODING_UTF8, l, err));
    size_t good = 0, bad = 0;
    for (size_t i = 0; i < l->n; i++) {
        if (raw_text_is_ascii(l->v[i])) continue;
        if (raw_text_is_utf8(l->v[i]))
            good++;
        else
            bad++;
    }
    source->encoding = ENCODING_UTF8;
    if (bad <= good) return ST_OK;
    source->encoding = encoding_of((struct text){l->text.text, l->text.n});
    return read_lines(path, source->encoding, l, err);
}
