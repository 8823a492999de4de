#include "worker/ckpt/table_csv.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/text/csv_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_split.h"
#include "data/raw/io/source_lines.h"

/* ---- ids ---- */

enum { MAX_COMPOSED = 4096 }; /* bytes of an id whose accents are composed */

bool id_rule_key(struct id_rule rule, struct text id, uint64_t *out)
{
    char composed[MAX_COMPOSED], buf[VALUES_ID];
    if (values_normalized(rule.values)) id = values_trim(id);
    if (values_normalized(rule.values) && id.n <= sizeof composed && values_may_compose(id)) {
        memcpy(composed, id.s, id.n);
        id = (struct text){composed, values_compose(composed, id.n)};
    }
    id = values_id_by(rule.values, id, buf);
    *out = hash_id(id.s, id.n);
    return !rule.are_keys || *out == feature_missing_key() || feature_number_key(id, out);
}

enum status keyed_ids_add(struct keyed_ids *l, struct text id, uint64_t key, struct error *err)
{
    TRY(ARRAY_NEED(l->keys, l->capacity, l->ids.n + 1, "ids", err));
    uint32_t at = text_set_add(&l->ids, id);
    if (at == SET_NONE) return mem_error(err, "ids", l->ids.n_bytes);
    l->keys[at] = key;
    return ST_OK;
}

void keyed_ids_close(struct keyed_ids *l)
{
    text_set_close(&l->ids);
    mem_free(l->keys);
}

/* ---- in ---- */

enum { COLUMN_VALUE, COLUMN_COUNT, COLUMN_LAST_STEP };

struct place {
    uint64_t key;
    size_t row;
};

struct reading {
    const char *path;
    const struct id_rule *rule;
    struct place *respelt; /* [n_respelt] the normalized keys that differ, if there is no rule */
    size_t n_respelt, max_respelt;
    struct source_lines *lines;
    struct raw_split split;
    uint8_t *kind; /* [n_columns] of those behind the first */
    size_t n_columns, capacity;
    struct table_csv *out;
    struct error *err;
};

static enum status no_memory(struct reading *r)
{
    return mem_error(r->err, r->path, r->capacity * (r->out->dim + 3) * sizeof(float));
}

#define BAD(r, ...) bad_line(r, error_set((r)->err, ST_DATA, __VA_ARGS__))
static enum status bad_line(struct reading *r, enum status st)
{
    return error_wrap(r->err, st, "%s:%llu", r->path,
                      (unsigned long long)source_lines_number(r->lines));
}

/* The next line that is not empty; *end at the end of the file. */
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

/* Adds further lines to the record while a quote is open. */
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

/* A cell as text that ends with 0; the record is the reader's to write to. */
static struct text cell(struct reading *r, struct text record, size_t i)
{
    return raw_split_text(&r->split, &r->split.cells[i], (char *)record.s);
}

static bool is(struct text t, const char *word)
{
    return t.n == strlen(word) && !memcmp(t.s, word, t.n);
}

static enum status read_header(struct reading *r)
{
    struct text record;
    bool end;
    TRY(next_record(r, &record, &end));
    if (end) return error_set(r->err, ST_DATA, "%s: empty", r->path);
    r->n_columns = r->split.n;
    if (r->n_columns > r->split.capacity) return BAD(r, "more than %zu columns", r->split.capacity);
    struct text first = cell(r, record, 0);
    r->out->ids = is(first, "id");
    if (!r->out->ids && !is(first, "key")) {
        (void)BAD(r,
                  "the first column is named '%.*s', expected 'id' or 'key'",
                  (int)(first.n < 60 ? first.n : 60),
                  first.s);
        return error_hint(r->err, ST_DATA,
                          "start the file with a header line such as id,w0,w1 or key,w0,w1");
    }
    for (size_t i = 1; i < r->n_columns; i++) {
        struct text name = cell(r, record, i);
        r->kind[i] = is(name, "count")       ? COLUMN_COUNT
                     : is(name, "last_step") ? COLUMN_LAST_STEP
                                             : COLUMN_VALUE;
        r->out->dim += r->kind[i] == COLUMN_VALUE;
        r->out->has_count |= r->kind[i] == COLUMN_COUNT;
        r->out->has_last_step |= r->kind[i] == COLUMN_LAST_STEP;
    }
    return r->out->dim ? ST_OK : BAD(r,
                                     "the header has no column for embedding values (such as w0)");
}

static bool number_of(struct text t, uint64_t *out)
{
    char copy[32], *end;
    if (!t.n || t.n >= sizeof copy || t.s[0] < '0' || t.s[0] > '9') return false;
    memcpy(copy, t.s, t.n);
    copy[t.n] = '\0';
    errno = 0;
    *out = strtoull(copy, &end, 10);
    return !*end && !errno;
}

static bool value_of(struct text t, float *out)
{
    char copy[64], *end;
    if (!t.n || t.n >= sizeof copy) return false;
    memcpy(copy, t.s, t.n);
    copy[t.n] = '\0';
    *out = strtof(copy, &end);
    return !*end && isfinite(*out);
}

static enum status grow(struct reading *r)
{
    struct table_csv *t = r->out;
    if (t->n < r->capacity) return ST_OK;
    size_t n = r->capacity = array_next_capacity(r->capacity, t->n + 1);
    bool grown = ARRAY_RESIZE(t->keys, n) && ARRAY_RESIZE(t->count, n) &&
                 ARRAY_RESIZE(t->last_step, n) && ARRAY_RESIZE(t->weights, n * t->dim);
    return grown ? ST_OK : no_memory(r);
}

static enum status read_cell(struct reading *r, size_t i, struct text text, size_t *value)
{
    struct table_csv *t = r->out;
    bool good = false;
    if (r->kind[i] == COLUMN_COUNT) good = number_of(text, &t->count[t->n]);
    if (r->kind[i] == COLUMN_LAST_STEP) good = number_of(text, &t->last_step[t->n]);
    if (r->kind[i] == COLUMN_VALUE) good = value_of(text, &t->weights[t->n * t->dim + (*value)++]);
    return good ? ST_OK
                : BAD(r, "column %zu: '%.*s' is not a finite number", i + 1,
                      (int)(text.n < 60 ? text.n : 60), text.s);
}

static enum status read_id(struct reading *r, struct text id, uint64_t *key)
{
    static const struct values_cfg usual = {.reading = READ_NORMALIZED, .hex_ids = true};
    struct place normalized = {.row = r->out->n};
    if (!id_rule_key(r->rule ? *r->rule : (struct id_rule){0}, id, key))
        return BAD(r, "the id '%.*s' is not a whole number below 2^64, which `key: uint64` requires",
                   (int)(id.n < 60 ? id.n : 60), id.s);
    if (r->rule || !id_rule_key((struct id_rule){&usual, false}, id, &normalized.key) || normalized.key == *key) return ST_OK;
    TRY(ARRAY_NEED(r->respelt, r->max_respelt, r->n_respelt + 1, "ids", r->err));
    r->respelt[r->n_respelt++] = normalized;
    return ST_OK;
}

static enum status read_row(struct reading *r, struct text record)
{
    struct table_csv *t = r->out;
    size_t value = 0;
    TRY(grow(r));
    if (r->split.n != r->n_columns)
        return BAD(r, "the line has %zu fields, but the header has %zu", r->split.n, r->n_columns);
    struct text first = cell(r, record, 0);
    t->count[t->n] = t->last_step[t->n] = 0;
    if (t->ids)
        TRY(read_id(r, csv_unescape(first), &t->keys[t->n]));
    else if (!number_of(first, &t->keys[t->n]))
        return BAD(r, "'%.*s' is not a valid key: expected a whole number below 2^64%s",
                   (int)(first.n < 60 ? first.n : 60), first.s,
                   first.n && *first.s == '-' ? "; add 2^64 to a signed key" : "");
    for (size_t i = 1; i < r->n_columns; i++) TRY(read_cell(r, i, cell(r, record, i), &value));
    t->n++;
    return ST_OK;
}

static enum status read_rows(struct reading *r)
{
    TRY(read_header(r));
    for (;;) {
        struct text record;
        bool end;
        TRY(next_record(r, &record, &end));
        if (end) return ST_OK;
        TRY(read_row(r, record));
    }
}

/* An id that the file has itself keeps its own vector. */
static enum status add_respelt(struct reading *r, struct key_set *taken)
{
    struct table_csv *t = r->out;
    for (size_t i = 0; r->n_respelt && i < t->n; i++)
        if (key_set_add(taken, t->keys[i]) == SET_NONE) return no_memory(r);
    for (size_t i = 0; i < r->n_respelt; i++) {
        const struct place p = r->respelt[i];
        if (key_set_find(taken, p.key) != SET_NONE) continue;
        if (key_set_add(taken, p.key) == SET_NONE) return no_memory(r);
        TRY(grow(r));
        t->keys[t->n] = p.key;
        t->count[t->n] = t->count[p.row];
        t->last_step[t->n] = t->last_step[p.row];
        memcpy(t->weights + t->n++ * t->dim, t->weights + p.row * t->dim, t->dim * sizeof(float));
        t->n_respelt++;
    }
    return ST_OK;
}

/* ---- order ---- */

static int in_order(const void *a, const void *b)
{
    const struct place *x = a, *y = b;
    if (x->key == y->key) return (x->row > y->row) - (x->row < y->row);
    return partition_before(x->key, y->key) ? -1 : 1;
}

static enum status permute(struct reading *r, const struct place *places)
{
    struct table_csv *t = r->out, sorted = {.n = t->n, .dim = t->dim, .ids = t->ids, .n_respelt = t->n_respelt,
                                            .has_count = t->has_count, .has_last_step = t->has_last_step};
    sorted.keys = mem_array(t->n, sizeof *sorted.keys);
    sorted.count = mem_array(t->n, sizeof *sorted.count);
    sorted.last_step = mem_array(t->n, sizeof *sorted.last_step);
    sorted.weights = mem_array(t->n, t->dim * sizeof *sorted.weights);
    if (!sorted.keys || !sorted.count || !sorted.last_step || !sorted.weights) {
        table_csv_close(&sorted);
        return no_memory(r);
    }
    for (size_t i = 0; i < t->n; i++) {
        size_t row = places[i].row;
        sorted.keys[i] = t->keys[row];
        sorted.count[i] = t->count[row];
        sorted.last_step[i] = t->last_step[row];
        memcpy(sorted.weights + i * t->dim, t->weights + row * t->dim, t->dim * sizeof(float));
    }
    table_csv_close(t);
    *t = sorted;
    return ST_OK;
}

static enum status sort_rows(struct reading *r)
{
    struct table_csv *t = r->out;
    struct place *places = mem_array(t->n, sizeof *places);
    if (!places) return no_memory(r);
    for (size_t i = 0; i < t->n; i++) places[i] = (struct place){t->keys[i], i};
    qsort(places, t->n, sizeof *places, in_order);
    enum status st = ST_OK;
    for (size_t i = 1; i < t->n && st == ST_OK; i++)
        if (places[i].key == places[i - 1].key)
            st = error_set(r->err, ST_DATA, "%s: rows %zu and %zu have the same %s", r->path,
                           places[i - 1].row + 1, places[i].row + 1, t->ids ? "id" : "key");
    if (st == ST_OK) st = permute(r, places);
    mem_free(places);
    return st;
}

/* ---- the whole ---- */

enum { MAX_COLUMNS = 4096 + 3 };

static enum status open_reading(struct reading *r)
{
    r->split = (struct raw_split){.delimiter = ",", .n_delimiter = 1, .trim = true,
                                  .cells = mem_array(MAX_COLUMNS, sizeof *r->split.cells),
                                  .capacity = MAX_COLUMNS};
    r->kind = mem_zeroed(MAX_COLUMNS, sizeof *r->kind);
    if (!r->split.cells || !r->kind) return mem_error(r->err, r->path, MAX_COLUMNS);
    return source_lines_open(r->path, ENCODING_UTF8, &r->lines, r->err);
}

static void close_reading(struct reading *r)
{
    source_lines_close(r->lines);
    mem_free(r->split.cells);
    mem_free(r->kind);
    mem_free(r->respelt);
}

enum status table_csv_read(const char *path, const struct id_rule *rule, struct table_csv *out,
                           struct error *err)
{
    *out = (struct table_csv){0};
    struct reading r = {.path = path, .rule = rule, .out = out, .err = err};
    struct key_set taken = {0};
    enum status st = open_reading(&r);
    if (st == ST_OK) st = read_rows(&r);
    if (st == ST_OK) st = add_respelt(&r, &taken);
    key_set_close(&taken);
    if (st == ST_OK) st = sort_rows(&r);
    close_reading(&r);
    if (rule && rule->are_keys) out->ids = false;
    if (st != ST_OK) table_csv_close(out);
    return st;
}

/* ---- a file of ids ---- */

/* Unlike cell(), this leaves the line as it is, so that it can be split again. */
static bool cell_is(const struct reading *r, struct text line, size_t i, const char *name, bool in_any_case)
{
    const struct raw_cell *c = &r->split.cells[i];
    const struct text t = raw_text_trim((struct text){line.s + c->begin, c->end - c->begin});
    return in_any_case ? t.n == strlen(name) && !strncasecmp(t.s, name, t.n) : is(t, name);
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

/* An id may contain a semicolon, so only a header can choose another delimiter than the comma.
 * Returns whether some delimiter divides the line. */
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

static enum status read_ids(struct reading *r, const char *header, struct keyed_ids *out)
{
    struct text record;
    bool end;
    TRY(next_line(r, &record, &end));
    if (end) return ST_OK;
    const bool has_columns = choose_delimiter(r, record, header);
    TRY(split_record(r, &record));
    size_t column = find_id_column(r, record, header);
    out->column_is_unnamed = has_columns && column == SIZE_MAX;
    if (column == SIZE_MAX) column = 0;
    else TRY(next_record(r, &record, &end));
    while (!end) {
        uint64_t key;
        if (column >= r->split.n) return BAD(r, "the line ends before column %zu, which has the ids", column + 1);
        const struct text id = csv_unescape(cell(r, record, column));
        TRY(read_id(r, id, &key));
        TRY(keyed_ids_add(out, id, key, r->err));
        TRY(next_record(r, &record, &end));
    }
    return ST_OK;
}

enum status keyed_ids_read(const char *path, const char *header, struct id_rule rule, struct keyed_ids *out,
                         struct error *err)
{
    struct reading r = {.path = path, .rule = &rule, .out = &(struct table_csv){0}, .err = err};
    enum status st = open_reading(&r);
    if (st == ST_OK) st = read_ids(&r, header, out);
    close_reading(&r);
    return st;
}

void table_csv_close(struct table_csv *t)
{
    mem_free(t->keys);
    mem_free(t->count);
    mem_free(t->last_step);
    mem_free(t->weights);
    *t = (struct table_csv){0};
}
