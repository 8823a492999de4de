/* Reads the first lines of a file, whatever its encoding and compression. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/raw_text.h"
#include "data/raw/io/source_lines.h"

enum { MAX_BYTES = 4 << 20, MOST_ESCAPED_BYTES = 64 << 10 };

/* Counts of the lines in the first MAX_BYTES of a file that are not ASCII. */
struct letters {
    size_t valid, invalid;
    uint64_t first_invalid; /* the number of the first invalid line */
};

static void note_line(struct text line, uint64_t number, struct first_lines *l, struct letters *letters)
{
    if (l->escaped.n < MOST_ESCAPED_BYTES && memmem(line.s, line.n, "\\\"", 2)) {
        buffer_add(&l->escaped, line.s, line.n);
        buffer_puts(&l->escaped, "\n");
    }
    if (raw_text_is_ascii(line)) return;
    if (raw_text_is_utf8(line))
        letters->valid++;
    else if (!letters->invalid++)
        letters->first_invalid = number;
}

static enum status too_long(const char *path, uint64_t line, struct error *err)
{
    error_set(err, ST_DATA, "%s:%llu: the line is longer than 1 MiB, which is the limit", path,
              (unsigned long long)line);
    return error_hint(err, ST_DATA, "shorten the longest values, or leave out columns");
}

/* Whether the line has nothing but delimiters. The file's own is not known yet, so any will do. */
static bool is_empty_row(struct text line)
{
    for (size_t d = 0; d < N_DELIMITERS; d++)
        if (raw_split_is_empty_row(line, guess_delimiters[d])) return true;
    return false;
}

/* Drops the first lines of a long comment at the top of a file, which would leave no room for rows in the sample.
 * Its last lines are enough to tell where it ends. */
static void forget_long_comment(struct first_lines *l, struct text line, size_t *n_comments)
{
    bool is_comment = line.s[0] == '#' && (line.n == 1 || line.s[1] == ' ' || line.s[1] == '#');
    if (!is_comment || *n_comments != l->n) return;
    if (l->n == MAX_LINES / 4) {
        l->skipped = l->number[l->n - 1];
        l->n = 0;
        buffer_clear(&l->text);
    }
    *n_comments = l->n + 1;
}

/* Collects the first lines. A few overlong ones are bad rows, which training reports. */
static enum status collect(struct source_lines *source, const char *path, struct first_lines *l,
                           struct letters *letters, struct error *err)
{
    for (size_t n_long = 0, n_comments = 0; l->n < MAX_LINES && l->text.n < MAX_BYTES;) {
        enum source_line kind;
        struct text line;
        TRY(source_lines_next(source, &kind, &line, err));
        if (kind == LINE_END) break;
        if (kind == LINE_DAMAGED)
            return error_set(err, ST_DATA, "%s: the compressed file is truncated or corrupt: %s", path,
                             source_lines_damage(source));
        if (memchr(line.s, '\0', line.n))
            return error_set(err, ST_DATA,
                             "%s: the file contains binary data; expected a text format "
                             "such as CSV or JSON Lines, or Parquet; for text in UTF-16, add --encoding utf-16",
                             path);
        /* An overlong line is left out or is an error. The exception is a first line that begins with [: its start
         * is kept, because that is enough to recognise the file as a JSON array. */
        if (kind == LINE_TOO_LONG && (l->n || line.s[0] != '[')) {
            if (!l->n || (++n_long > l->n && n_long > 1)) return too_long(path, source_lines_number(source), err);
        } else if (!is_empty_row(line)) {
            note_line(line, source_lines_number(source), l, letters);
            forget_long_comment(l, line, &n_comments);
            l->number[l->n] = source_lines_number(source);
            l->v[l->n++].n = line.n;
            buffer_add(&l->text, line.s, line.n);
            buffer_puts(&l->text, "\n");
        }
    }
    return ST_OK;
}

/* Scans later lines for accents and quotes, which the first often lack. Reading the rows reports any damage among
 * them. */
static enum status scan_on(struct source_lines *source, struct first_lines *l, struct letters *letters,
                           struct error *err)
{
    for (size_t bytes = l->text.n; bytes < MAX_BYTES;) {
        enum source_line kind;
        struct text line;
        TRY(source_lines_next(source, &kind, &line, err));
        if (kind != LINE_OK) break;
        note_line(line, source_lines_number(source), l, letters);
        bytes += line.n + 1;
    }
    return ST_OK;
}

static enum status read_lines(const char *path, const char *name, enum encoding encoding, struct first_lines *l,
                              struct letters *letters, struct error *err)
{
    struct source_lines *source;
    l->n = l->skipped = 0;
    buffer_clear(&l->text);
    buffer_clear(&l->escaped);
    *letters = (struct letters){0};
    TRY(source_lines_open(path, encoding, &source, err));
    if (path != name)
        source_file_unguard(source_lines_file(source)); /* `path` holds converted text, not the user's file */
    enum status st = collect(source, name, l, letters, err);
    if (st == ST_OK && l->n == MAX_LINES) st = scan_on(source, l, letters, err);
    source_lines_close(source);
    if (l->text.failed || l->escaped.failed) return mem_error(err, "first lines", l->text.n);
    const char *at = l->text.text;
    for (size_t i = 0; i < l->n; at += l->v[i++].n + 1) l->v[i].s = at;
    return st;
}

/* A few invalid lines among valid ones do not change the encoding. They are bad rows, which training reports. */
enum status guess_lines(const char *path, const char *name, enum encoding other, struct source_cfg *source,
                        struct first_lines *l, struct error *err)
{
    struct letters letters;
    source->encoding = other == ENCODING_UTF16 ? other : ENCODING_UTF8;
    TRY(read_lines(path, name, source->encoding, l, &letters, err));
    if (source->encoding != other && (!letters.valid || letters.invalid > letters.valid)) {
        source->encoding = other;
        TRY(read_lines(path, name, other, l, &letters, err));
    }
    if (letters.invalid <= letters.valid) return ST_OK;
    return error_set(err, ST_DATA,
                     "%s:%llu: the text is not %s; name its encoding with --encoding, such as cp1252 or gbk", name,
                     (unsigned long long)letters.first_invalid, other ? guess_encodings[other] : "UTF-8");
}
