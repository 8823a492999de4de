#include "serve/infer/batch_reader.h"

#include <float.h>

#include "common/base/smaller.h"
#include "common/base/text/shortest.h"
#include "data/raw/parquet/arrow_datum.h"
#include "serve/infer/names.h"
#include "serve/infer/scorer.h"
#include "serve/infer/training_profile.h"

struct batch_reader {
    struct names all_names;
    bool *is_vector;   /* [n_wide] whether each input is a vector, whose numbers are read as float32 */
    uint64_t *lacking; /* [n_joins] rows of the caller's data that found no row in each side table */
    char warning[1024];
    struct arena arena;
    /* The current batch. */
    struct mtps_batch *batch;
    struct arrow_batch arrow;
    const struct names *names;
    struct arena *memory; /* holds the values */
    size_t *slots;        /* [n_wide] each input's index in a row; NULL unless rows hold only the inputs with values */
    size_t last_input;
    size_t row; /* the current row; after a failure, the one at fault */
};

/* ---- values ---- */

static struct mtps_value of_text(enum mtps_kind kind, struct text t)
{
    return (struct mtps_value){kind, t.n, {.text = t.s}};
}

static struct datum read_datum(const struct batch_reader *r, struct arrow_value v)
{
    return arrow_datum(&(struct arrow_reading){&r->names->model->settings->data.values, r->memory, .from_frame = true},
                       v);
}

/* The text of a value that is not nested. It is empty for a null, and if memory is short. */
static struct text text_of(const struct batch_reader *r, const struct datum *d)
{
    char digits[VALUES_ID];
    struct text t = datum_cell(&r->names->model->settings->data.values, d, digits);
    if (t.s == digits) t.s = arena_strndup(r->memory, t.s, t.n);
    return t.s ? t : (struct text){"", 0};
}

/* Converts an Arrow time, long integer or decimal. A decimal becomes a number if a double holds it and prints it the
 * same way. Everything else becomes a text. */
static struct mtps_value of_other(const struct batch_reader *r, struct arrow_value v)
{
    const struct datum d = read_datum(r, v);
    const struct value x = d.kind == DATUM_NUMERAL && d.n <= DBL_DIG ? datum_value(&d) : (struct value){VALUE_MISSING};
    if (x.kind == VALUE_INT) return mtps_integer(x.i);
    return x.kind == VALUE_FLOAT && fabs(x.f) >= 1e-4 ? mtps_real(x.f) : of_text(MTPS_TEXT, text_of(r, &d));
}

static inline struct mtps_value of_float(struct arrow_value v, bool is_rounded_later)
{
    const double x = arrow_float(v);
    const size_t width = v.column->width;
    if (!isfinite(x)) return (struct mtps_value){0};
    const bool is_exact = width == sizeof(double) || (width == sizeof(float) && is_rounded_later);
    return (struct mtps_value){MTPS_REAL, 0, {.real = is_exact ? x : shortest_of(x, width).value}};
}

/* Converts an Arrow value that is not nested. */
static inline struct mtps_value of_scalar(struct batch_reader *r, struct arrow_value v, bool is_rounded_later)
{
    const struct arrow_column *c = v.column;
    if (!c) return (struct mtps_value){0};
    if (c->type == ARROW_STRING) return of_text(MTPS_TEXT, arrow_bytes(v));
    if (c->type == ARROW_FLOAT) return of_float(v, is_rounded_later);
    if (c->type == ARROW_INT) return (struct mtps_value){MTPS_INTEGER, 0, {.integer = arrow_signed(c, v.i)}};
    if (c->type == ARROW_UINT && arrow_unsigned(c, v.i) <= INT64_MAX)
        return mtps_integer((int64_t)arrow_unsigned(c, v.i));
    if (c->type == ARROW_BOOL) return mtps_integer(arrow_bit(c, c->values, v.i));
    if (c->type == ARROW_BINARY || c->type == ARROW_FIXED_BINARY) return of_text(MTPS_BYTES, arrow_bytes(v));
    return of_other(r, v);
}

static bool is_nested(struct arrow_value v)
{
    return v.column && arrow_is_nested(v.column);
}

static bool is_missing(struct arrow_value v)
{
    return !v.column || (v.column->type == ARROW_FLOAT && !isfinite(arrow_float(v)));
}

/* Counts the items of a list, or the values of a map or a struct. */
static size_t count_parts(struct arrow_value v)
{
    return v.column->type == ARROW_STRUCT ? v.column->n_children : arrow_items(v).end - arrow_items(v).begin;
}

static struct arrow_value part_of(struct arrow_value v, size_t k)
{
    if (v.column->type == ARROW_STRUCT) return arrow_at(&v.column->children[k], v.i);
    const struct arrow_span items = arrow_items(v);
    return arrow_at(v.column->type == ARROW_MAP ? &items.column->children[1] : items.column, items.begin + k);
}

static struct arrow_value key_of(struct arrow_value map, size_t k)
{
    return arrow_at(map.column->children->children, arrow_items(map).begin + k);
}

static struct text name_of(const struct batch_reader *r, struct arrow_value key)
{
    if (key.column && key.column->type == ARROW_STRING) return arrow_bytes(key);
    const struct datum d = read_datum(r, key);
    return text_of(r, &d);
}

static enum status refuse(struct arrow_value v, struct error *err)
{
    return error_set(err, ST_DATA, "%s is not supported",
                     arrow_is_list(v.column) ? "a list in a list" : "a value of type dict");
}

/* Reads the items or members of a nested Arrow value as a list of single values. */
static enum status read_flat(struct batch_reader *r, struct arrow_value v, bool is_vector, struct mtps_value *out,
                             struct error *err)
{
    const size_t n = count_parts(v), first = arrow_is_list(v.column) ? arrow_items(v).begin : SIZE_MAX;
    struct mtps_value *items = arena_take(r->memory, n, sizeof *items);
    if (!items) return arena_status(r->memory, "values", err);
    for (size_t k = 0; k < n; k++) {
        const struct arrow_value item = first == SIZE_MAX ? part_of(v, k) : arrow_at(v.column->children, first + k);
        if (is_nested(item)) return refuse(item, err);
        items[k] = of_scalar(r, item, is_vector && n > 1);
    }
    *out = mtps_list(items, n);
    return ST_OK;
}

/* Member k of a map or a struct as an id with its weight. */
static enum status read_entry(struct batch_reader *r, struct arrow_value v, size_t k, struct mtps_value *out,
                              struct error *err)
{
    const bool is_map = v.column->type == ARROW_MAP;
    const struct arrow_value weight = part_of(v, k), id = is_map ? key_of(v, k) : (struct arrow_value){0};
    struct mtps_value *pair = arena_take(r->memory, 2, sizeof *pair);
    if (!pair) return arena_status(r->memory, "values", err);
    if (is_nested(id) || is_nested(weight)) return refuse(is_nested(id) ? id : weight, err);
    pair[0] = is_map ? of_scalar(r, id, false) : of_text(MTPS_TEXT, v.column->children[k].name);
    pair[1] = of_scalar(r, weight, false);
    *out = mtps_list(pair, 2);
    return ST_OK;
}

/* Reads ids with weights: a map or a struct, or a list whose items may be pairs. The null members of a struct are
 * absent. */
static enum status read_weighted(struct batch_reader *r, struct arrow_value v, struct mtps_value *out,
                                 struct error *err)
{
    size_t n = count_parts(v), kept = 0;
    struct mtps_value *items = arena_take(r->memory, n, sizeof *items);
    if (!items) return arena_status(r->memory, "values", err);
    for (size_t k = 0; k < n; k++) {
        const struct arrow_value part = part_of(v, k);
        if (v.column->type == ARROW_STRUCT && !part.column) continue;
        if (!arrow_is_list(v.column))
            TRY(read_entry(r, v, k, &items[kept], err));
        else if (is_nested(part))
            TRY(read_flat(r, part, false, &items[kept], err));
        else
            items[kept] = of_scalar(r, part, false);
        kept++;
    }
    *out = mtps_list(items, kept);
    return ST_OK;
}

static enum status read_nested(struct batch_reader *r, size_t input, struct arrow_value v, struct mtps_value *out,
                               struct error *err)
{
    const struct mtps_input *form = &r->names->forms[input];
    if (form->is_weighted) return read_weighted(r, v, out, err);
    if (!arrow_is_list(v.column)) return refuse(v, err);
    const bool is_vector = !r->names->is_of_events && r->is_vector[input];
    const struct arrow_value only = is_vector && count_parts(v) == 1 ? part_of(v, 0) : (struct arrow_value){0};
    const bool is_matrix = only.column && arrow_is_list(only.column); /* a vector may come as a matrix with one row */
    return read_flat(r, is_matrix ? only : v, is_vector, out, err);
}

/* ---- rows ---- */

/* Stores the Arrow value `v` in `row`, as the value of this input. If `row` is NULL, it only notes in r->slots that
 * the input has a value in some row. */
static inline enum status put(struct batch_reader *r, size_t input, struct arrow_value v, struct mtps_value *row,
                              struct error *err)
{
    if (!row) {
        r->slots[input] |= !is_missing(v);
        return ST_OK;
    }
    const size_t slot = r->slots ? r->slots[input] : input;
    r->batch->given[input]++;
    if (slot == SIZE_MAX) return ST_OK;
    if (!is_nested(v)) {
        const struct mtps_value x = row[slot] = of_scalar(r, v, false);
        if (x.kind == MTPS_REAL && fabs(x.u.real) >= 0x1p53 && fabs(x.u.real) <= 0x1p64)
            r->batch->given[r->names->n_wide + input]++;
        return ST_OK;
    }
    const enum status st = read_nested(r, input, v, &row[slot], err);
    return st == ST_DATA ? error_wrap(err, st, "%s", r->names->forms[input].name) : st;
}

static enum status put_members(struct batch_reader *r, struct text outer, struct arrow_value v, struct mtps_value *row,
                               struct error *err);

static enum status put_named(struct batch_reader *r, struct text name, struct arrow_value v, struct mtps_value *row,
                             struct error *err)
{
    const size_t input = names_input(r->names, name, r->last_input);
    if (input != SIZE_MAX) return put(r, r->last_input = input, v, row, err);
    if (names_is_object(r->names, name) && is_missing(v)) return ST_OK;
    if (names_is_object(r->names, name) && is_nested(v) && !arrow_is_list(v.column))
        return put_members(r, name, v, row, err);
    const bool is_ignored = r->names->is_of_events && names_is_ignored(r->names, name);
    return is_ignored || (r->batch->flags & MTPS_BATCH_SKIP_UNKNOWN) ? ST_OK : names_unknown_input(r->names, name, err);
}

/* Gives the members of a map or a struct to their inputs, which are named OUTER.MEMBER, or MEMBER if `outer` is
 * empty. */
static enum status put_members(struct batch_reader *r, struct text outer, struct arrow_value v, struct mtps_value *row,
                               struct error *err)
{
    for (size_t k = 0, n = count_parts(v); k < n; k++) {
        struct text name = v.column->type == ARROW_MAP ? name_of(r, key_of(v, k)) : v.column->children[k].name;
        if (outer.n) {
            char *whole = arena_take(r->memory, outer.n + 1 + name.n, 1);
            if (!whole) return arena_status(r->memory, "values", err);
            memcpy(mempcpy(mempcpy(whole, outer.s, outer.n), ".", 1), name.s, name.n);
            name = (struct text){whole, outer.n + 1 + name.n};
        }
        TRY(put_named(r, name, part_of(v, k), row, err));
    }
    return ST_OK;
}

/* Fills the zeroed values[n, width] from the batch's rows from `first` on. If `values` is NULL, it only notes in
 * r->slots which inputs have a value. */
static enum status put_rows(struct batch_reader *r, size_t first, size_t n, struct mtps_value *values,
                            struct error *err)
{
    const struct arrow_column *root = r->arrow.columns;
    const size_t width = r->batch->width;
    for (const struct arrow_column *c = root->children; c < root->children + root->n_children; c++) {
        const bool has_records = (r->batch->flags & MTPS_BATCH_RECORDS) && c->type == ARROW_MAP;
        const size_t input = has_records ? SIZE_MAX : names_input(r->names, c->name, SIZE_MAX);
        for (size_t i = 0; i < n && (values || input == SIZE_MAX || !r->slots[input]); i++) {
            const struct arrow_value v = arrow_at(c, first + i);
            struct mtps_value *row = values ? values + i * width : NULL;
            const enum status st = input != SIZE_MAX         ? put(r, input, v, row, err)
                                   : has_records && v.column ? put_members(r, (struct text){0}, v, row, err)
                                                             : put_named(r, c->name, v, row, err);
            if (st == ST_OK) continue;
            r->row = first + i;
            return st;
        }
    }
    return arena_status(r->memory, "values", err);
}

static enum status read_rows(struct batch_reader *r, size_t first, size_t n, struct error *err)
{
    struct mtps_value *values = arena_take(r->memory, n * r->batch->width + 1, sizeof *values);
    r->batch->values = values;
    return values ? put_rows(r, first, n, values, err) : arena_status(r->memory, "values", err);
}

/* Drops the inputs that no row of the batch has a value for, so that rows take less room. Fills r->slots, and the
 * batch's `inputs` and `width`. */
static enum status pack(struct batch_reader *r, struct error *err)
{
    size_t *inputs, n = r->names->n_wide;
    ARENA_ARRAY(r->memory, r->slots, n + 1);
    r->batch->inputs = ARENA_ARRAY(r->memory, inputs, n + 1);
    TRY(arena_status(r->memory, "values", err));
    TRY(put_rows(r, 0, r->batch->n_rows, NULL, err));
    r->batch->width = 0;
    for (size_t i = 0; i < n; i++) {
        r->slots[i] = r->slots[i] ? r->batch->width++ : SIZE_MAX;
        if (r->slots[i] != SIZE_MAX) inputs[r->slots[i]] = i;
    }
    return ST_OK;
}

/* ---- the reader ---- */

static enum status open_reader(struct batch_reader *r, const struct mtps_model *m, struct error *err)
{
    const struct loaded_column *columns = m->inputs.columns, *end = columns + m->schema->plan->n_columns;
    ARENA_ARRAY(&r->arena, r->is_vector, m->inputs.n_places + 1);
    ARENA_ARRAY(&r->arena, r->lacking, m->settings->data.n_joins + 1);
    TRY(arena_status(&r->arena, "scorer", err));
    for (const struct loaded_column *c = columns; c < end; c++)
        if (c->sent != SIZE_MAX && c->read.use == COLUMN_VECTOR) r->is_vector[c->sent] = true;
    for (const struct loaded_column *c = columns; c < end; c++)
        if (c->sent != SIZE_MAX && c->read.use != COLUMN_VECTOR) r->is_vector[c->sent] = false;
    return names_open(&r->all_names, m, err);
}

void batch_reader_destroy(struct batch_reader *r)
{
    if (!r) return;
    names_close(&r->all_names);
    arrow_batch_close(&r->arrow);
    arena_close(&r->arena);
    mem_free(r);
}

/* Makes the batch the current one of the scorer's reader. */
static enum status begin(struct mtps_scorer *s, struct mtps_batch *batch, struct error *err)
{
    if (!s || !batch || !batch->bytes || !batch->given)
        return error_set(err, ST_USAGE, "a scorer, a batch, its bytes or its `given` is NULL");
    if (!s->batches) {
        struct batch_reader *fresh = mem_zeroed(1, sizeof *fresh);
        if (!fresh) return mem_error(err, "scorer", sizeof *fresh);
        const enum status st = open_reader(fresh, s->model, err);
        if (st != ST_OK) batch_reader_destroy(fresh);
        TRY(st);
        s->batches = fresh;
    }
    struct batch_reader *r = s->batches;
    r->batch = batch;
    r->names = batch->flags & MTPS_BATCH_EVENTS ? r->all_names.events : &r->all_names;
    r->slots = NULL;
    r->last_input = r->row = SIZE_MAX;
    if (!r->names) return loaded_history_check_events(s->model, err);
    TRY(arrow_batch_parse(&r->arrow, (struct text){batch->bytes, batch->n_bytes}, err));
    batch->n_rows = r->arrow.columns->n;
    batch->width = r->names->n_wide;
    return ST_OK;
}

static enum mtps_status fail(const struct mtps_scorer *s, enum status st, struct error *err, struct mtps_error *error)
{
    const struct batch_reader *r = s && st == ST_DATA ? s->batches : NULL;
    const size_t row = r && r->row != SIZE_MAX ? r->batch->first_row + r->row : SIZE_MAX;
    if (row != SIZE_MAX && r->batch->noun && *r->batch->noun) error_wrap(err, st, "%s %zu", r->batch->noun, row);
    const enum mtps_status code = loaded_fail(st, err, error);
    if (error) error->row = row;
    return code;
}

static enum status read_whole(struct batch_reader *r, struct error *err)
{
    TRY(arena_create(&r->memory, err));
    r->batch->memory = r->memory;
    if (r->batch->flags & MTPS_BATCH_PACKED) TRY(pack(r, err));
    return read_rows(r, 0, r->batch->n_rows, err);
}

enum mtps_status mtps_read_batch(struct mtps_scorer *scorer, struct mtps_batch *batch, struct mtps_error *error)
{
    struct error err;
    enum status st = begin(scorer, batch, &err);
    if (st != ST_OK) return fail(scorer, st, &err, error);
    locale_t before = uselocale(scorer->model->plain);
    st = read_whole(scorer->batches, &err);
    uselocale(before);
    return st == ST_OK ? MTPS_OK : fail(scorer, st, &err, error);
}

void mtps_free_batch(struct mtps_batch *batch)
{
    if (!batch) return;
    arena_destroy(batch->memory);
    batch->memory = NULL;
}

/* ---- scoring ---- */

/* Scores one chunk of the current batch. Its values are still in the processor's cache when the features read them. */
static enum mtps_status score_rows(struct mtps_scorer *s, size_t first, const double *params, float *scores,
                                   float *named, struct mtps_error *error)
{
    const struct mtps_batch *batch = s->batches->batch;
    const size_t n = smaller(batch->n_rows - first, CHUNK_ROWS);
    struct error err;
    const enum status st = read_rows(s->batches, first, n, &err);
    if (st != ST_OK) return fail(s, st, &err, error);
    s->first_row = batch->first_row + first;
    scores = scores ? scores + s->first_row * mtps_n_tasks(s->model) : NULL;
    named = named ? named + s->first_row * mtps_n_named_scores(s->model) : NULL;
    const enum mtps_status code = mtps_score(s, batch->values, n, scores, error);
    return code == MTPS_OK ? mtps_combine(s, batch->values, scores, n, params, named, error) : code;
}

enum mtps_status mtps_score_batch(struct mtps_scorer *scorer, struct mtps_batch *batch, const double *params,
                                  float *scores, float *named, struct mtps_error *error)
{
    struct error err;
    enum status st = begin(scorer, batch, &err);
    if (st == ST_OK && batch->width != scorer->parser.width)
        st = error_set(&err, ST_USAGE, "mtps_score_batch: the scorer's rows are not wide");
    if (st != ST_OK) return fail(scorer, st, &err, error);
    const struct mtps_model *m = scorer->model;
    struct batch_reader *r = scorer->batches;
    if (!batch->first_row) memset(r->lacking, 0, m->settings->data.n_joins * sizeof *r->lacking);
    scorer->lacking = m->inputs.joins ? r->lacking : NULL;
    enum mtps_status code = MTPS_OK;
    locale_t before = uselocale(m->plain);
    for (size_t first = 0; code == MTPS_OK && first < batch->n_rows; first += CHUNK_ROWS) {
        struct arena memory = {0};
        r->memory = &memory;
        code = score_rows(scorer, first, params, scores, named, error);
        r->memory = NULL;
        arena_close(&memory);
    }
    uselocale(before);
    scorer->first_row = 0;
    scorer->lacking = NULL;
    batch->values = NULL;
    const size_t n_rows = batch->first_row + batch->n_rows;
    batch->warning =
        training_profile_judge_gaps(m, r->lacking, n_rows, r->warning, sizeof r->warning) ? r->warning : NULL;
    return code;
}
