/* Guesses from a file's first lines why an expected column is not there. */
#include "data/raw/raw_missing_column.h"

#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/format/named_columns.h"
#include "data/raw/io/source_foreign.h"
#include "data/raw/io/source_lines.h"
#include "data/raw/parquet/raw_parquet.h"

enum { LINES = 32, LINE_BYTES = 4096, NAMES_SHOWN = 8, NAME_COLUMNS = 40 };

struct file_start {
    char line[LINES][LINE_BYTES]; /* beginnings of the first lines */
    size_t n;
    size_t n_with_controls; /* lines that have a control byte */
    bool has_zero;          /* some line has a zero byte */
};

static size_t count(const char *line, const char *separator)
{
    size_t n = 0, step = strlen(separator);
    if (!step) return 0;
    for (const char *at = line; (at = strstr(at, separator)); at += step) n++;
    return n;
}

/* Whether a line has a control byte. Tabs, carriage returns and Hive's separators 1 to 3 belong to text. */
static bool has_control_byte(struct text line)
{
    for (size_t i = 0; i < line.n; i++) {
        const unsigned char c = (unsigned char)line.s[i];
        if (!c || (c > 3 && c < ' ' && c != '\t' && c != '\r')) return true;
    }
    return false;
}

static enum status read_first_lines(const struct raw_form *form, const char *file, struct file_start *h,
                                    struct error *err)
{
    struct source_lines *lines;
    const char *path;
    TRY(raw_convert_path(form, file, &path, err));
    TRY(source_lines_open(path, form->source.encoding, &lines, err));
    enum source_line kind = LINE_OK;
    struct text t;
    enum status st = ST_OK;
    while (h->n < LINES && st == ST_OK && kind == LINE_OK) {
        st = source_lines_next(lines, &kind, &t, err);
        if (st != ST_OK || (kind != LINE_OK && kind != LINE_TOO_LONG)) break;
        h->has_zero |= memchr(t.s, '\0', t.n) != NULL;
        h->n_with_controls += has_control_byte(t);
        int n = (int)(t.n < LINE_BYTES ? t.n : LINE_BYTES - 1);
        snprintf(h->line[h->n++], LINE_BYTES, "%.*s", n, t.s);
    }
    source_lines_close(lines);
    return st;
}

/* If the configured separator does not occur in the first line, returns another one
 * that occurs equally often in the first two lines, or NULL. */
static const char *other_separator(const struct file_start *h, const char *configured)
{
    static const char *const known[] = {";", "\t", ",", "|", "::"};
    if (h->n < 2 || count(h->line[0], configured)) return NULL;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        size_t n = count(h->line[0], known[i]);
        if (n && n == count(h->line[1], known[i]) && strcmp(known[i], configured) != 0) return known[i];
    }
    return NULL;
}

/* Counts the lines above a file's header that are titles or # comments. A title line has fewer fields than the data
 * rows, or ends in empty fields, as in a spreadsheet's export. */
static size_t count_titles(const struct file_start *h, const char *separator)
{
    if (h->n < 3) return 0;
    size_t of_rows = count(h->line[h->n - 1], separator), n = 0;
    if (!of_rows || of_rows != count(h->line[h->n - 2], separator)) return 0;
    while (n < h->n &&
           (count(h->line[n], separator) < of_rows || *h->line[n] == '#' || raw_text_ends_with(h->line[n], separator)))
        n++;
    return n + 1 < h->n ? n : 0;
}

/* Whether the file is binary. A zero byte alone does not make it so, because a damaged log may have some. Most lines
 * must have a control byte too. */
static bool is_binary(const struct file_start *h)
{
    return h->has_zero && 2 * h->n_with_controls > h->n;
}

static bool is_json_array(const struct file_start *h)
{
    const char *at = h->line[0] + strspn(h->line[0], " \t");
    if (*at++ != '[') return false;
    if (!at[strspn(at, " \t")]) at = h->line[1];
    return at[strspn(at, " \t")] == '{';
}

/* Describes why the first line is not valid JSON, if so. The names of JSON Lines are collected only up to the first
 * fault of each row. */
static void find_json_fault(char *line, char *out, size_t size)
{
    struct jsonin r;
    size_t n = strlen(line);
    jsonin_open(&r, line, n);
    jsonin_skip(&r);
    bool may_be_cut = n == LINE_BYTES - 1;
    if (n && r.why && (!may_be_cut || r.depth == JSONIN_DEPTH))
        snprintf(out, size,
                 "the first line cannot be read as JSON (%s): write one object on each "
                 "line, and flatten deep ones",
                 r.why);
}

static void find_cause(const struct source_cfg *source, struct file_start *h, char *out, size_t size)
{
    const char *separator = source->delimiter ? source->delimiter : ",";
    const char *other = other_separator(h, separator);
    size_t titles = count_titles(h, separator);
    if (!h->n) return;
    if (is_json_array(h))
        snprintf(out, size,
                 "the file is one JSON array: write one object on each line, as "
                 "jq -c '.[]' does, and read that with format: jsonl");
    else if (is_binary(h))
        snprintf(out, size, "%s", SOURCE_FOREIGN_BINARY_HINT);
    else if (source->format == SOURCE_JSONL)
        find_json_fault(h->line[source->skip_lines < h->n ? source->skip_lines : 0], out, size);
    else if (!strncmp(h->line[0], "sep=", 4))
        snprintf(out, size,
                 "the file's first line is a spreadsheet's sep= line: set skip_lines: 1 "
                 "and delimiter: \"%.1s\" next to `files`",
                 h->line[0] + 4);
    else if (strchr(h->line[0], '\r'))
        snprintf(out, size,
                 "the file's lines end in a bare carriage return: save it again with "
                 "Unix or Windows line endings");
    else if (h->line[0][0] == '{')
        snprintf(out, size, "the file looks like JSON Lines: set format: jsonl next to `files`");
    else if (other)
        snprintf(out, size,
                 *other == '\t' ? "the file seems to be separated by tabs: set format: "
                                  "tsv next to `files`"
                                : "the file seems to be separated by '%s': set "
                                  "delimiter: \"%s\" next to `files`",
                 other, other);
    else if (titles > source->skip_lines)
        snprintf(out, size, "the file's first line looks like a title: set skip_lines: %zu next to `files`", titles);
    /* If the message advises adding a setting beside the key `files`, this appends how to do so with --set. The
     * files may have been given on the command line, and the user then has no such key to edit. */
    size_t n = strlen(out);
    if (source->key && raw_text_ends_with(out, "`files`"))
        snprintf(out + n, size - n, ", or with --set %s.KEY=VALUE", source->key);
}

static void list_names(const char *path, const struct raw_columns *c, char *out, size_t size)
{
    size_t own = 0, at;
    while (own < c->n && c->owner[own] == -1) own++;
    if (!own) {
        snprintf(out, size, "%s has no column with a readable name", path);
        return;
    }
    at = (size_t)snprintf(out, size, "%s has the column%s ", path, own == 1 ? "" : "s");
    for (size_t i = 0; i < own && i < NAMES_SHOWN && at < size; i++) {
        char name[4 * NAME_COLUMNS + 8];
        raw_text_print(raw_text_of(c->names[i]), NAME_COLUMNS, name, sizeof name);
        at += (size_t)snprintf(out + at, size - at, "%s%s", i ? ", " : "", name);
    }
    if (own > NAMES_SHOWN && at < size) snprintf(out + at, size - at, " and %zu more", own - NAMES_SHOWN);
}

/* Whether the reader has found the header, so that a column is really missing. */
static enum status has_header(const struct source_cfg *source, const struct raw_columns *c, bool *out,
                              struct error *err)
{
    struct named_columns named;
    enum status st = named_columns_open(&named, source, err);
    *out = false;
    for (size_t i = 0; i < c->n && c->owner[i] == -1; i++) *out |= named_columns_has(&named, raw_text_of(c->names[i]));
    named_columns_close(&named);
    return st;
}

static enum status describe(const struct raw_form *form, const char *path, size_t n_files, struct raw_columns *c,
                            struct error *err)
{
    list_names(path, c, c->found, sizeof c->found);
    if (form->parquet && !raw_parquet_names_are_complete(n_files))
        snprintf(c->found + strlen(c->found), sizeof c->found - strlen(c->found),
                 " (names come from some of the %zu files; to search all of them for a "
                 "column, list it in data.columns)",
                 n_files);
    if (form->parquet) return ST_OK;
    if (form->source.format == SOURCE_JSONL)
        snprintf(c->found + strlen(c->found), sizeof c->found - strlen(c->found),
                 " (list fields that the first rows lack in data.columns)");
    if (source_names_values(form->source.format) && form->source.format != SOURCE_JSONL) return ST_OK;
    bool is_found = false;
    if (form->source.header && !form->source.columns.n) TRY(has_header(&form->source, c, &is_found, err));
    if (is_found) return ST_OK;
    struct file_start *h = mem_zeroed(1, sizeof *h);
    if (!h) return mem_error(err, path, sizeof *h);
    enum status st = read_first_lines(form, path, h, err);
    if (st == ST_OK) find_cause(&form->source, h, c->cause, sizeof c->cause);
    mem_free(h);
    return st;
}

/* Describes, for an error message, the columns of rows that were exploded from a list (`items`). They differ from
 * the file's columns, so its first lines are not examined for a cause. */
static void describe_items(const struct items_cfg *items, const char *path, struct raw_columns *c)
{
    char subject[sizeof c->found / 2];
    size_t at =
        (size_t)snprintf(subject, sizeof subject, "`items` drops the list%s %s", items->in.n ? "s" : "", items->of);
    for (size_t i = 0; i < items->in.n && at < sizeof subject; i++)
        at += (size_t)snprintf(subject + at, sizeof subject - at, ", %s", items->in.value[i]);
    if (at < sizeof subject) snprintf(subject + at, sizeof subject - at, " of %s, and each new row", path);
    list_names(subject, c, c->found, sizeof c->found);
}

enum status raw_missing_column_describe(const struct source_cfg *source, struct raw_columns *c, struct error *err)
{
    const char **files = NULL;
    size_t n = 0;
    *c->found = *c->cause = 0;
    enum status st = raw_expand(source, &files, &n, err);
    struct raw_form form;
    if (st == ST_OK) st = raw_convert_form(source, files, n, &form, err);
    if (st == ST_OK && n && source->items.given)
        describe_items(&source->items, files[0], c);
    else if (st == ST_OK && n)
        st = describe(&form, files[0], n, c, err);
    mem_free(files);
    return st == ST_NOMEM ? st : ST_OK;
}
