#include "cli/job/vectors/table_file.h"

#include <math.h>
#include <stdio.h>
#include <strings.h>

#include "cli/job/input_format.h"
#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/base/text/csv_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/values/datum.h"
#include "data/raw/listing/private_logs.h"
#include "data/raw/raw_reader.h"
#include "model/assemble/tables.h"

enum { MAX_DIM = 1 << 16, SHOWN = 256 };
static const size_t ABSENT = SIZE_MAX;

struct reading {
    struct table_file file;
    struct id_rule rule;
    struct values_cfg values;
    struct source_cfg source;
    const char **files;
    struct raw_names names; /* the names of all columns of the file */
    struct raw_wanted want;
    const char **wanted;
    enum column_use *uses;
    size_t id, key, count, last_step; /* indexes among the columns that are read, or ABSENT */
    size_t weights, n_weights;        /* the first column of weights, and the number of such columns */
    bool is_list;
    struct bad_rows bad;
    struct raw_reader *reader;
    const struct raw_field *fields; /* the fields of the current row; NULL at the end */
    struct keyed_place *respelt;    /* [n_respelt] keys of normalized ids (1005 for 1005.0), if no model is known */
    size_t n_respelt, max_respelt;
    struct arena arena;
    struct error *err;
};

/* ---- the columns ---- */

static enum status read_names(struct reading *r)
{
    size_t n_files = 0;
    if (r->rule.values) r->values = *r->rule.values;
    r->values.decimal = DECIMAL_POINT;
    r->source = (struct source_cfg){.files = {.v = &r->file.path, .n = 1},
                                    .header = true,
                                    .delimiter = ",",
                                    .trim = true,
                                    .skip_empty_rows = true,
                                    .values = &r->values};
    TRY(raw_expand(&r->source, &r->files, &n_files, r->err));
    private_logs_note_source(&r->source);
    r->source.files.v = r->files;
    input_format_adapt(&r->source);
    r->source.files.v = &r->file.path;
    r->want.source = &r->source;
    TRY(raw_reader_names(&r->want, &r->names, r->err));
    if (!r->names.n) return error_set(r->err, ST_DATA, "%s: has no columns", r->file.path);
    ARENA_ARRAY(&r->arena, r->wanted, r->names.n);
    ARENA_ARRAY(&r->arena, r->uses, r->names.n);
    return arena_status(&r->arena, "columns", r->err);
}

static size_t want_column(struct reading *r, const char *name, enum column_use use)
{
    r->wanted[r->want.n] = name;
    r->uses[r->want.n] = use;
    return r->want.n++;
}

/* Adds the column of this name, in any case, to those that are read, if there is one. */
static size_t want_named(struct reading *r, const char *name, enum column_use use)
{
    for (size_t i = 0; i < r->names.n; i++)
        if (!strcasecmp(r->names.v[i], name)) return want_column(r, r->names.v[i], use);
    return ABSENT;
}

static enum status want_ids(struct reading *r)
{
    char shown[SHOWN];
    r->id = want_named(r, "id", COLUMN_TEXT);
    r->key = want_named(r, "key", COLUMN_TEXT);
    if (r->id == ABSENT && r->key == ABSENT) r->id = want_named(r, model_tables_source(r->file.table), COLUMN_TEXT);
    if (r->id != ABSENT || r->key != ABSENT) return ST_OK;
    raw_text_print(raw_text_of(r->names.v[0]), 60, shown, sizeof shown);
    error_set(r->err, ST_DATA, "%s: has no column 'id' or 'key'; its first column is '%s'", r->file.path, shown);
    return error_hint(
        r->err, ST_DATA,
        "name the columns id and vector, or id, w0, w1 and so on; an index of pandas may need reset_index()");
}

/* Whether pandas writes its row numbers under this name. */
static bool is_row_number(const char *name)
{
    return !strncmp(name, "Unnamed: ", strlen("Unnamed: ")) || !strncmp(name, "__index_", strlen("__index_"));
}

static bool is_numbered_weight(const char *name)
{
    return *name == 'w' && name[1] && !name[1 + strspn(name + 1, "0123456789")];
}

/* Selects the columns w0, w1, ... by their numbers, because programs that sort columns by name put w10 before w2. */
static enum status want_numbered(struct reading *r, size_t n)
{
    const size_t first = raw_names_find(&r->names, raw_text_of("w0")) == SIZE_MAX;
    for (size_t i = first; i < first + n; i++) {
        char name[32];
        snprintf(name, sizeof name, "w%zu", i);
        const size_t at = raw_names_find(&r->names, raw_text_of(name));
        if (at == SIZE_MAX)
            return error_set(r->err, ST_DATA, "%s: has no column '%s', but later weights", r->file.path, name);
        want_column(r, r->names.v[at], COLUMN_FLOAT);
    }
    return ST_OK;
}

/* Whether a column is neither a row number, nor the id, key, count or step. */
static bool may_be_weight(const struct reading *r, const char *name)
{
    for (size_t k = 0; k < r->weights; k++)
        if (r->wanted[k] == name) return false;
    return !is_row_number(name);
}

static void want_others(struct reading *r)
{
    for (size_t i = 0; i < r->names.n; i++)
        if (may_be_weight(r, r->names.v[i])) want_column(r, r->names.v[i], COLUMN_FLOAT);
    r->is_list = r->want.n == r->weights + 1; /* one column is a list; a single number reads as a list of one */
    if (r->is_list) r->uses[r->weights] = COLUMN_VECTOR;
}

/* Logs the columns that are ignored beside the weights w0, w1 and so on. Such a column may be a harmless title, but
 * also a bias that was meant as a weight. */
static void tell_of_unread(const struct reading *r)
{
    const char *first = NULL;
    size_t n = 0;
    char shown[SHOWN];
    for (size_t i = 0; i < r->names.n; i++)
        if (may_be_weight(r, r->names.v[i]) && !is_numbered_weight(r->names.v[i]) && !n++) first = r->names.v[i];
    if (!first) return;
    raw_text_print(raw_text_of(first), 60, shown, sizeof shown);
    log_line(LOG_INFO, "ckpt", "%s: the column '%s'%s not read, because the weights are w0, w1 and so on", r->file.path,
             shown, n > 1 ? " and others are" : " is");
}

static enum status want_weights(struct reading *r)
{
    size_t n_numbered = 0;
    r->count = want_named(r, "count", COLUMN_NUMBER);
    r->last_step = want_named(r, "last_step", COLUMN_NUMBER);
    r->weights = r->want.n;
    r->is_list = want_named(r, "vector", COLUMN_VECTOR) != ABSENT;
    for (size_t i = 0; i < r->names.n; i++) n_numbered += is_numbered_weight(r->names.v[i]);
    if (r->is_list && n_numbered)
        return error_set(r->err, ST_DATA, "%s: has both the column 'vector' and w0, w1 and so on; keep only one form",
                         r->file.path);
    if (n_numbered) TRY(want_numbered(r, n_numbered));
    if (n_numbered) tell_of_unread(r);
    if (r->want.n == r->weights) want_others(r);
    r->n_weights = r->want.n - r->weights;
    if (r->n_weights) return ST_OK;
    return error_set(r->err, ST_DATA, "%s: has no column for embedding values, such as 'vector' or 'w0'", r->file.path);
}

/* Opens the file's reader. No text of an id counts as missing, since a vocabulary may well have both NA and null. */
static enum status open_reader(struct reading *r)
{
    static const struct list_cfg no_markers;
    const struct list_cfg **missing = NULL;
    ARENA_ARRAY(&r->arena, missing, r->want.n);
    TRY(arena_status(&r->arena, "columns", r->err));
    if (r->id != ABSENT) missing[r->id] = &no_markers;
    r->want.names = r->wanted;
    r->want.missing = missing;
    r->want.uses = r->uses;
    r->want.keeps_spelling = true;
    r->bad.max = INFINITY;
    return raw_reader_open(&r->want, &r->bad, &r->reader, r->err);
}

static void close_reading(struct reading *r)
{
    raw_reader_close(r->reader);
    raw_names_close(&r->names);
    mem_free((void *)r->files);
    mem_free(r->respelt);
    arena_close(&r->arena);
}

/* ---- a row ---- */

static enum status next_row(struct reading *r)
{
    bool got = false;
    TRY(raw_reader_next(r->reader, &got, r->err));
    if (r->bad.n_bad) return error_set(r->err, ST_DATA, "%s", r->bad.shown[0]);
    r->fields = got ? raw_reader_fields(r->reader) : NULL;
    return ST_OK;
}

/* Prefixes the error with the current row's location in the file. */
static enum status in_row(const struct reading *r, enum status st)
{
    if (st != ST_DATA) return st;
    return error_wrap(r->err, st, "%s:%llu", raw_reader_file(r->reader),
                      (unsigned long long)raw_reader_line(r->reader));
}

static enum status refuse_value(const struct reading *r, size_t column, struct text value, const char *expected)
{
    char shown[SHOWN];
    if (!value.n) return error_set(r->err, ST_DATA, "column %s: a value is missing or not finite", r->wanted[column]);
    raw_text_print(value, 60, shown, sizeof shown);
    return error_set(r->err, ST_DATA, "column %s: '%s' is not %s", r->wanted[column], shown, expected);
}

static struct text id_of_row(const struct reading *r)
{
    const struct text id = raw_field_first(&r->fields[r->id]);
    return id.n ? csv_unescape(id) : raw_text_of("missing");
}

static bool uses_key(const struct reading *r)
{
    return r->key != ABSENT && (r->id == ABSENT || !r->rule.values || r->rule.are_crossed);
}

static enum status read_key(const struct reading *r, uint64_t *key)
{
    if (!uses_key(r)) return id_rule_read(r->rule, id_of_row(r), key, r->err);
    const struct text t = raw_field_first(&r->fields[r->key]);
    if (t.n && *t.s != '-' && feature_number_key(t, key)) return ST_OK;
    return refuse_value(r, r->key, t,
                        t.n && *t.s == '-' ? "a valid key; add 2^64 to a signed key"
                                           : "a valid key, which is a whole number below 2^64");
}

/* Parses a weight. It never has separators of thousands, so a comma in it is a decimal sign. */
static bool parse_number(struct text t, struct value *out)
{
    char copy[64];
    if (!t.n) return false;
    if (text_number(t, out)) return true;
    const char *comma = memchr(t.s, ',', t.n);
    if (!comma || t.n > sizeof copy) return false;
    memcpy(copy, t.s, t.n);
    copy[comma - t.s] = '.';
    return text_number((struct text){copy, t.n}, out);
}

/* Returns the field's number, or NaN if it has none. Unlike features, weights keep the sign of a zero. */
static double number_in(const struct raw_field *f)
{
    const struct datum *d = f->n ? f->typed : NULL;
    struct text t = raw_field_first(f);
    struct value v;
    double x = 0;
    if (d && (d->kind == DATUM_REAL || d->kind == DATUM_FLOAT32)) return d->f;
    if (d && d->kind == DATUM_INT) return (double)d->i;
    if (d) t = d->kind == DATUM_NUMERAL ? (struct text){d->s, d->n} : (struct text){0};
    if (!parse_number(t, &v) || !value_number(&v, &x)) return (double)NAN;
    return x == 0 && t.s && *t.s == '-' ? -0.0 : x;
}

/* Reads a column with a whole number, such as `count`. A missing value gives 0, since a row that a user has appended
 * to a dumped table may lack it. */
static enum status read_whole(const struct reading *r, size_t column, uint64_t *out)
{
    *out = 0;
    if (column == ABSENT) return ST_OK;
    const struct raw_field *f = &r->fields[column];
    const double x = number_in(f);
    if (x >= 0 && x < 0x1p64 && x == floor(x))
        *out = (uint64_t)x;
    else if (!isnan(x) || (f->n && !values_missing(*f->v)))
        return error_set(r->err, ST_DATA, "column %s: expected a whole number that is not negative", r->wanted[column]);
    return ST_OK;
}

static enum status read_numbers(const struct reading *r, float *out)
{
    for (size_t i = 0; i < r->n_weights; i++) {
        const struct raw_field *f = &r->fields[r->weights + i];
        out[i] = (float)number_in(f);
        if (!isfinite(out[i])) return refuse_value(r, r->weights + i, raw_field_first(f), "a finite number");
    }
    return ST_OK;
}

/* Gives the list's length, and its first `dim` numbers. */
static enum status read_list(const struct reading *r, size_t dim, float *out, size_t *n)
{
    const struct raw_field *f = &r->fields[r->weights];
    *n = 0;
    if (f->n && f->typed && f->typed->kind == DATUM_FLOATS) {
        *n = f->typed->n;
        if (dim && *n == dim) memcpy(out, f->typed->floats, dim * sizeof *out);
    } else if (f->n && f->typed) {
        *n = 1;
        if (dim) *out = (float)number_in(f);
    } else if (f->n) {
        /* A spreadsheet that separates cells by semicolons writes a single weight with a decimal comma. */
        const struct values_cfg values = {.reading = READ_NORMALIZED,
                                          .decimal = *r->source.delimiter == ';' ? DECIMAL_COMMA : DECIMAL_POINT};
        const struct values_vector v = values_vector(&values, *f->v, dim, out);
        if (v.result != VALUES_OK) return refuse_value(r, r->weights, v.element, "a finite number");
        *n = v.n;
    }
    return *n ? ST_OK : refuse_value(r, r->weights, (struct text){0}, "");
}

static enum status read_vector(const struct reading *r, size_t dim, float *out)
{
    size_t n = 0;
    unsigned n_finite = 0;
    TRY(read_list(r, dim, out, &n));
    if (n != dim) return error_set(r->err, ST_DATA, "the vector has %zu numbers, but the first one has %zu", n, dim);
    for (size_t i = 0; i < dim; i++) n_finite += fabsf(out[i]) < INFINITY;
    return n_finite == dim ? ST_OK : refuse_value(r, r->weights, (struct text){0}, "");
}

static enum status note_respelt(struct reading *r, struct keyed_place written)
{
    static const struct values_cfg usual = {.reading = READ_NORMALIZED, .hex_ids = true};
    struct keyed_place normalized = written;
    if (r->rule.values || uses_key(r)) return ST_OK;
    (void)id_rule_key((struct id_rule){.values = &usual}, id_of_row(r), &normalized.key);
    if (normalized.key == written.key) return ST_OK;
    TRY(ARRAY_NEED(r->respelt, r->max_respelt, r->n_respelt + 1, "ids", r->err));
    r->respelt[r->n_respelt++] = normalized;
    return ST_OK;
}

static enum status read_row(struct reading *r, struct keyed_rows *t)
{
    uint64_t key = 0;
    if (!t->dim) TRY(read_list(r, 0, NULL, &t->dim));
    if (t->dim > MAX_DIM) return error_set(r->err, ST_DATA, "the vector has more than %d numbers", MAX_DIM);
    TRY(read_key(r, &key));
    TRY(note_respelt(r, (struct keyed_place){key, t->n_rows}));
    struct keyed_row *row = keyed_rows_add(t, key);
    if (!row) return mem_error(r->err, r->file.path, t->n_rows * t->row_bytes);
    TRY(read_whole(r, r->count, &row->count));
    TRY(read_whole(r, r->last_step, &row->last_step));
    t->lacks_counts |= !row->count;
    return r->is_list ? read_vector(r, t->dim, row->weights) : read_numbers(r, row->weights);
}

/* ---- all rows ---- */

static enum status refuse_repeat(const struct reading *r, size_t first, size_t second)
{
    error_set(r->err, ST_DATA, "%s: rows %zu and %zu have the same %s", r->file.path, first + 1, second + 1,
              uses_key(r) ? "key" : "id");
    return error_hint(r->err, ST_DATA, "keep one row for each; ids such as 7 and 7.0 may count as the same");
}

/* Sorts the rows by key, and refuses repeated ids. An id such as 1005.0 also gives its vector to its normalized form
 * 1005, unless the file has a row for 1005 too. */
static enum status sort_rows(struct reading *r, struct keyed_rows *t)
{
    if (!keyed_rows_sort(t)) return mem_error(r->err, r->file.path, t->n_places * sizeof *t->places);
    for (size_t i = 1; i < t->n_places; i++)
        if (t->places[i].key == t->places[i - 1].key) return refuse_repeat(r, t->places[i - 1].row, t->places[i].row);
    if (!r->n_respelt) return ST_OK;
    bool fits = true;
    for (size_t i = 0; i < r->n_respelt; i++) fits = fits && keyed_rows_add_key(t, r->respelt[i]);
    if (!fits || !keyed_rows_sort(t)) return mem_error(r->err, r->file.path, t->n_places * sizeof *t->places);
    size_t n = 1;
    for (size_t i = 1; i < t->n_places; i++)
        if (t->places[i].key != t->places[n - 1].key) t->places[n++] = t->places[i];
    t->n_places = n;
    return ST_OK;
}

static enum status read_rows(struct reading *r, struct keyed_rows *t)
{
    TRY(read_names(r));
    TRY(want_ids(r));
    TRY(want_weights(r));
    TRY(open_reader(r));
    t->dim = r->is_list ? 0 : r->n_weights;
    t->has_count = r->count != ABSENT;
    t->has_last_step = r->last_step != ABSENT;
    t->has_hashes = !uses_key(r) && !r->rule.are_keys;
    for (;;) {
        TRY(next_row(r));
        if (!r->fields) return sort_rows(r, t);
        TRY(in_row(r, read_row(r, t)));
    }
}

enum status table_file_read(struct table_file file, struct id_rule rule, struct keyed_rows *out, struct error *err)
{
    struct reading r = {.file = file, .rule = rule, .err = err};
    *out = (struct keyed_rows){.name = file.table};
    const enum status st = read_rows(&r, out);
    close_reading(&r);
    if (st != ST_OK) keyed_rows_close(out);
    return st;
}

static enum status visit_ids(struct reading *r, table_id_visitor *visit, void *arg)
{
    TRY(read_names(r));
    TRY(want_ids(r));
    if (r->id == ABSENT) return error_set(r->err, ST_NOINPUT, "%s has no column 'id'", r->file.path);
    TRY(open_reader(r));
    for (;;) {
        uint64_t key = 0;
        TRY(next_row(r));
        if (!r->fields) return ST_OK;
        TRY(in_row(r, read_key(r, &key)));
        TRY(visit(arg, id_of_row(r), key, r->err));
    }
}

enum status table_file_visit_ids(struct table_file file, struct id_rule rule, table_id_visitor *visit, void *arg,
                                 struct error *err)
{
    struct reading r = {.file = file, .rule = rule, .err = err};
    const enum status st = visit_ids(&r, visit, arg);
    close_reading(&r);
    return st;
}
