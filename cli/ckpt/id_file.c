#include "cli/ckpt/id_file.h"

#include <string.h>
#include <strings.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/base/text/csv_quote.h"
#include "common/base/text/raw_text.h"
#include "data/raw/format/raw_split.h"
#include "data/raw/io/source_lines.h"

enum { MAX_COLUMNS = 4096 + 3 };

struct reading {
    const char *path;
    struct id_rule rule;
    struct source_lines *lines;
    struct raw_split split;
    struct text_set seen;
    struct error *err;
};

#define BAD(r, ...) bad_line(r, error_set((r)->err, ST_DATA, __VA_ARGS__))
static enum status bad_line(struct reading *r, enum status st)
{
    return error_wrap(r->err, st, "%s:%llu", r->path, (unsigned long long)source_lines_number(r->lines));
}

/* Reads the next line that is not empty. Sets *end at the end of the file. */
static enum status next_line(struct reading *r, struct text *record, bool *end)
{
    enum source_line kind;
    do {
        TRY(source_lines_next(r->lines, &kind, record, r->err));
        *end = kind == LINE_END;
        if (*end) return ST_OK;
        if (kind == LINE_TOO_LONG) return BAD(r, "the line is longer than 1 MiB");
        if (kind != LINE_OK) return BAD(r, "the compressed file is truncated or corrupt");
    } while (!record->n);
    return ST_OK;
}

/* Splits a CSV record into cells, and adds further lines to it while a quote is open. */
static enum status split_record(struct reading *r, struct text *record)
{
    enum source_line kind;
    enum raw_split_end how = raw_split(&r->split, *record);
    while (how == SPLIT_OPEN) {
        TRY(source_lines_extend(r->lines, &kind, record, r->err));
        if (kind != LINE_OK) return BAD(r, "a quoted field is not closed");
        how = raw_split_more(&r->split, *record);
    }
    return how == SPLIT_DONE ? ST_OK : BAD(r, "unexpected text after a closing quote");
}

static enum status next_record(struct reading *r, struct text *record, bool *end)
{
    TRY(next_line(r, record, end));
    return *end ? ST_OK : split_record(r, record);
}

/* Returns cell i of a CSV record as a text that ends with 0. This writes to the record, which is in the reader's
 * buffer. */
static struct text cell(struct reading *r, struct text record, size_t i)
{
    return raw_split_text(&r->split, &r->split.cells[i], (char *)record.s);
}

/* Whether cell i is `name`. Unlike cell(), this leaves the line as it is, so that it can be split again. */
static bool cell_is(const struct reading *r, struct text line, size_t i, const char *name, bool in_any_case)
{
    const struct raw_cell *c = &r->split.cells[i];
    const struct text t = raw_text_trim((struct text){line.s + c->begin, c->end - c->begin});
    return in_any_case ? t.n == strlen(name) && !strncasecmp(t.s, name, t.n) : raw_text_equal(t, raw_text_of(name));
}

/* Gives the column of the ids if the split line is a header, and otherwise SIZE_MAX. */
static size_t find_id_column(const struct reading *r, struct text line, const char *header)
{
    const struct {
        const char *name;
        bool in_any_case;
    } wanted[] = {{header, false}, {header, true}, {"id", true}};
    const size_t n = r->split.n < r->split.capacity ? r->split.n : r->split.capacity;
    for (size_t k = 0; k < sizeof wanted / sizeof *wanted; k++)
        for (size_t i = 0; i < n; i++)
            if (cell_is(r, line, i, wanted[k].name, wanted[k].in_any_case)) return i;
    size_t first = 0; /* pandas and R write row numbers in columns without a name */
    while (first + 1 < n && (cell_is(r, line, first, "", false) || cell_is(r, line, first, "Unnamed: 0", false)))
        first++;
    return first ? first : SIZE_MAX;
}

/* Chooses the delimiter, and returns whether some delimiter divides the line. An id may contain a semicolon, so only
 * a header can choose another one than the comma. */
static bool choose_delimiter(struct reading *r, struct text line, const char *header)
{
    static const char *const delimiters[] = {",", "\t", ";"};
    bool has_columns = false;
    for (size_t i = 0; i < sizeof delimiters / sizeof *delimiters; i++) {
        r->split.delimiter = delimiters[i];
        if (raw_split(&r->split, line) != SPLIT_DONE || r->split.n < 2) continue;
        if (find_id_column(r, line, header) != SIZE_MAX) return true;
        has_columns = true;
    }
    r->split.delimiter = ",";
    return has_columns;
}

static enum status add_id(struct reading *r, struct text id, struct keyed_ids *out)
{
    uint64_t key = 0;
    if (id_rule_read(r->rule, id, &key, r->err) != ST_OK) return bad_line(r, ST_DATA);
    const uint32_t place = text_set_add(&r->seen, id);
    if (place == SET_NONE) return mem_error(r->err, "ids", r->seen.n_bytes);
    return place == out->n ? keyed_ids_add(out, id, key, r->err) : ST_OK;
}

static enum status read_ids(struct reading *r, const char *header, struct id_file *out)
{
    struct text record;
    bool end = false;
    TRY(next_line(r, &record, &end));
    if (end) return ST_OK;
    const bool has_columns = choose_delimiter(r, record, header);
    TRY(split_record(r, &record));
    size_t column = find_id_column(r, record, header);
    out->column_is_unnamed = has_columns && column == SIZE_MAX;
    if (column == SIZE_MAX)
        column = 0;
    else
        TRY(next_record(r, &record, &end));
    while (!end) {
        if (column >= r->split.n) return BAD(r, "the line ends before column %zu, which has the ids", column + 1);
        TRY(add_id(r, csv_unescape(cell(r, record, column)), &out->ids));
        TRY(next_record(r, &record, &end));
    }
    return ST_OK;
}

enum status id_file_read(const char *path, const char *header, struct id_rule rule, struct id_file *out,
                         struct error *err)
{
    struct reading r = {.path = path, .rule = rule, .err = err};
    r.split = (struct raw_split){.delimiter = ",", .n_delimiter = 1, .trim = true, .capacity = MAX_COLUMNS};
    r.split.cells = mem_array(MAX_COLUMNS, sizeof *r.split.cells);
    enum status st =
        r.split.cells ? source_lines_open(path, ENCODING_UTF8, &r.lines, err) : mem_error(err, path, MAX_COLUMNS);
    if (st == ST_OK) st = read_ids(&r, header, out);
    source_lines_close(r.lines);
    mem_free(r.split.cells);
    text_set_close(&r.seen);
    return st;
}
