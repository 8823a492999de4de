/* The first lines of a file, in whatever encoding and compression. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_decode.h"
#include "data/raw/io/source_lines.h"

enum { MAX_BYTES = 4 << 20 };

static enum status add_line(struct lines *l, struct text line, struct error *err)
{
    char *text = mem_resize(l->text, l->n_bytes + line.n + 1, 1);
    if (!text) return mem_error(err, "first lines", l->n_bytes + line.n);
    l->text = text;
    memcpy(text + l->n_bytes, line.s, line.n);
    text[l->n_bytes + line.n] = '\n';
    l->n_bytes += line.n + 1;
    l->v[l->n++].n = line.n;
    return ST_OK;
}

static enum status read_lines(const char *path, enum encoding encoding, struct lines *l,
                              struct error *err)
{
    struct source_lines *source;
    l->n = l->n_bytes = 0;
    TRY(source_lines_open(path, encoding, &source, err));
    enum status st = ST_OK;
    while (st == ST_OK && l->n < MAX_LINES && l->n_bytes < MAX_BYTES) {
        enum source_line kind;
        struct text line;
        st = source_lines_next(source, &kind, &line, err);
        if (st != ST_OK || kind == LINE_END || kind == LINE_DAMAGED) break;
        if (kind == LINE_OK && memchr(line.s, '\0', line.n))
            st = error_set(err, ST_DATA,
                           "%s: binary data: csv, tsv or slot text is expected", path);
        else if (line.n && (kind == LINE_OK || (!l->n && line.s[0] == '['))) {
            l->number[l->n] = source_lines_number(source);
            st = add_line(l, line, err);
        }
    }
    source_lines_close(source);
    if (st == ST_OK && !l->n) st = error_set(err, ST_NOINPUT, "%s: has no lines", path);
    char *at = l->text;
    for (size_t i = 0; i < l->n; at += l->v[i++].n + 1) l->v[i].s = at;
    return st;
}

/* The encoding as data.encoding names it. */
static enum encoding encoding_of(struct text t)
{
    static const struct {
        const char *name;
        enum encoding encoding;
    } names[] = {{"utf-16", ENCODING_UTF16},
                 {"cp1252", ENCODING_CP1252},
                 {"cp1250", ENCODING_CP1250},
                 {"cp1251", ENCODING_CP1251},
                 {"gbk", ENCODING_GBK},
                 {"big5", ENCODING_BIG5},
                 {"shift-jis", ENCODING_SHIFT_JIS},
                 {"euc-kr", ENCODING_EUC_KR}};
    const char *name = source_decode_guess(t);
    for (size_t i = 0; name && i < sizeof names / sizeof *names; i++)
        if (!strcmp(name, names[i].name)) return names[i].encoding;
    return ENCODING_LATIN1;
}

/* A few lines that are no UTF-8 among others that are make no other encoding: they are bad
 * rows, which training names. */
enum status guess_lines(const char *path, struct source_cfg *source, struct lines *l,
                        struct error *err)
{
    TRY(read_lines(path, ENCODING_UTF8, l, err));
    size_t good = 0, bad = 0;
    for (size_t i = 0; i < l->n; i++) {
        bool plain = true;
        for (size_t k = 0; k < l->v[i].n; k++)
            plain &= (unsigned char)l->v[i].s[k] < 0x80;
        if (plain) continue;
        if (raw_text_is_utf8(l->v[i]))
            good++;
        else
            bad++;
    }
    source->encoding = ENCODING_UTF8;
    if (bad <= good) return ST_OK;
    source->encoding = encoding_of((struct text){l->text, l->n_bytes});
    return read_lines(path, source->encoding, l, err);
}
