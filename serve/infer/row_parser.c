/* From a request's raw values to keys and numbers: texts first, as a file would hold
 * them, then what training makes of texts (data/feature/feature.h). */
#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/number.h"
#include "data/feature/feature.h"
#include "data/feature/item_weights.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "serve/infer/row_parser.h"

enum { NUMBER_TEXT = VALUES_ID };

static enum status misfit(const struct row_parser *s, size_t input, const char *what,
                          struct error *err)
{
    return error_set(err, ST_DATA, "%s: %s", s->model->inputs.v[input].name, what);
}

/* ---- texts ---- */

/* Most bytes that a value's own texts take; in a list with quotes and escapes. */
static size_t value_bytes(const struct mtps_value *v, size_t joint)
{
    if (v->kind == MTPS_INTEGER || v->kind == MTPS_REAL) return NUMBER_TEXT + joint;
    if (v->kind == MTPS_TEXT) return joint ? 2 * v->n + 4 + joint : v->n;
    size_t bytes = 2;
    for (size_t i = 0; v->kind == MTPS_LIST && i < v->n; i++) bytes += value_bytes(&v->u.list[i], joint + 2);
    return bytes;
}

/* Most bytes that stand between the texts of a list. */
static size_t between(const struct loaded_column *c)
{
    return (c->joint ? strlen(c->joint) : 0) + (c->pair ? strlen(c->pair) : 0);
}

/* Files contain the shortest digits of such a double, which differ from the integer that it equals. */
static struct text large_real(struct row_parser *s, double v)
{
    char shortest[NUMBER_TEXT], whole[VALUES_ID];
    struct text t = values_id(raw_text_of(number_print_real(v, shortest, sizeof shortest)), whole);
    char *own = memcpy(s->digits + s->n_digits, t.s, t.n);
    s->n_digits += t.n;
    return (struct text){own, t.n};
}

/* Text of a value that is no list; a number's is written into s->digits. */
static enum status scalar(struct row_parser *s, const struct mtps_value *v, size_t input,
                          struct text *out, struct error *err)
{
    struct value x;
    *out = (struct text){NULL, 0};
    switch (v->kind) {
    case MTPS_MISSING:
        return ST_OK;
    case MTPS_TEXT:
        *out = (struct text){v->u.text ? v->u.text : "", v->n};
        return ST_OK;
    case MTPS_INTEGER:
        x = (struct value){.kind = VALUE_INT, .i = v->u.integer};
        break;
    case MTPS_REAL:
        if (!isfinite(v->u.real)) return ST_OK; /* how numbers say that there is none */
        x = (struct value){.kind = VALUE_FLOAT, .f = v->u.real};
        if (fabs(x.f) > 0x1p53 && s->model->settings->data.values.typed) *out = large_real(s, x.f);
        if (out->s) return ST_OK;
        break;
    case MTPS_LIST:
        return misfit(s, input, "got a list, but this input takes a single value", err);
    default:
        return misfit(s, input, "the value has an unknown kind", err);
    }
    *out = value_id_text(&x, s->digits + s->n_digits);
    s->n_digits += out->n;
    return ST_OK;
}

static void put_bytes(struct row_parser *s, const char *bytes, size_t n)
{
    if (n) memcpy(s->digits + s->n_digits, bytes, n);
    s->n_digits += n;
}

/* Where files write fractions with a comma, 1.234 in them is 1234. */
static void use_comma(const struct row_parser *s, const struct values_cfg *values, struct text t)
{
    bool comma = values_normalized(values) && values->decimal == DECIMAL_COMMA;
    char *point = comma && t.s ? memchr(s->digits + (t.s - s->digits), '.', t.n) : NULL;
    if (point) *point = ',';
}

/* Would the text be cut, or read as a list itself? Then it stands in quotes, as in JSON. */
static bool needs_quotes(const struct loaded_column *c, const struct mtps_value *v)
{
    if (v->kind == MTPS_LIST) { /* an id and its weight, which may have a comma */
        const struct mtps_value *id = v->n ? v->u.list : NULL;
        return strchr(c->joint, ',') || (id && id->kind == MTPS_TEXT && needs_quotes(c, id));
    }
    if (v->kind != MTPS_TEXT || !v->n) return false;
    return memmem(v->u.text, v->n, c->joint, strlen(c->joint)) || strchr("[({\"'", v->u.text[0]);
}

static void put_escaped(struct row_parser *s, struct text t)
{
    for (size_t i = 0; i < t.n; i++) {
        if (t.s[i] == '"' || t.s[i] == '\\') put_bytes(s, "\\", 1);
        put_bytes(s, t.s + i, 1);
    }
}

/* An id and its weight as one item, which a file would hold. */
static enum status put_pair(struct row_parser *s, const struct mtps_value *v,
                            const struct loaded_column *c, bool quotes, struct error *err)
{
    if (!c->pair) return misfit(s, c->sent, "got a list, but this input takes a single value", err);
    if (v->n != 2)
        return error_set(err, ST_DATA, "%s: expected an id and its weight, but got a list of %zu values",
                         s->model->inputs.v[c->sent].name, v->n);
    for (size_t i = 0; i < 2; i++) {
        struct text t;
        if (i) put_bytes(s, c->pair, strlen(c->pair));
        TRY(scalar(s, &v->u.list[i], c->sent, &t, err));
        if (i && v->u.list[i].kind == MTPS_REAL) use_comma(s, c->values, t);
        if (v->u.list[i].kind != MTPS_TEXT) continue; /* a number is there already */
        if (quotes)
            put_escaped(s, t);
        else
            put_bytes(s, t.s, t.n);
    }
    return ST_OK;
}

/* A list as the one text that a file would hold. */
static enum status join(struct row_parser *s, const struct mtps_value *v,
                        const struct loaded_column *c, struct text *out, struct error *err)
{
    size_t start = s->n_digits;
    bool quotes = false;
    for (size_t i = 0; values_normalized(c->values) && i < v->n; i++) quotes |= needs_quotes(c, &v->u.list[i]);
    if (quotes) put_bytes(s, "[", 1);
    for (size_t i = 0; i < v->n; i++) {
        const struct mtps_value *item = &v->u.list[i];
        bool quoted = quotes && (item->kind == MTPS_TEXT || item->kind == MTPS_LIST);
        struct text t;
        if (i) put_bytes(s, quotes ? "," : c->joint, quotes ? 1 : strlen(c->joint));
        if (quoted) put_bytes(s, "\"", 1);
        if (item->kind == MTPS_LIST)
            TRY(put_pair(s, item, c, quotes, err));
        else
            TRY(scalar(s, item, c->sent, &t, err));
        if (item->kind == MTPS_TEXT && quotes) put_escaped(s, t);
        if (item->kind == MTPS_TEXT && !quotes) put_bytes(s, t.s, t.n);
        if (quoted) put_bytes(s, "\"", 1);
    }
    if (quotes) put_bytes(s, "]", 1);
    *out = (struct text){s->digits + start, s->n_digits - start};
    return ST_OK;
}

static bool is_missing(const struct loaded_column *c, struct text *t)
{
    if (!t->s) return true;
    if (c->trim) *t = raw_text_trim(*t);
    return !values_present(c->values, c->missing, c->alone, t);
}

/* A text of the request with its letters as a file's reader gives them: in room of its own, which
 * value_bytes() has asked for. */
static struct text composed(struct row_parser *s, const struct values_cfg *values, struct text t)
{
    if (!t.s || !values_normalized(values) || !values_may_compose(t)) return t;
    char *own = s->digits + s->n_digits;
    put_bytes(s, t.s, t.n);
    return (struct text){own, values_compose(own, t.n)};
}

static void put_text(struct row_parser *s, size_t column, struct text t)
{
    if (is_missing(&s->model->inputs.columns[column], &t)) return;
    s->texts[column][s->fields[column].n++] = t;
}

/* Gives a column the texts that a file would have for this value. A list stays several texts if
 * the column takes lists, and is joined into one if it has a separator instead. */
static enum status fill_field(struct row_parser *s, size_t column, const struct mtps_value *v,
                              struct error *err)
{
    const struct loaded_column *c = &s->model->inputs.columns[column];
    if (c->vector && row_take_vector(s, column, v)) return ST_OK;
    struct text t;
    bool list = v->kind == MTPS_LIST && c->list, joined = v->kind == MTPS_LIST && !c->list && c->joint;
    size_t n = list ? v->n : 1;
    if (!ARRAY_RESERVE(s->texts[column], s->max_texts[column], n)) return mem_error(err, "values", n * sizeof t);
    s->fields[column] = (struct raw_field){.v = s->texts[column], .n = 0};
    if (joined) {
        TRY(join(s, v, c, &t, err));
        if (values_normalized(c->values)) t.n = values_compose(s->digits + (t.s - s->digits), t.n);
        put_text(s, column, t);
        return ST_OK;
    }
    for (size_t i = 0; i < n; i++) {
        const struct mtps_value *one = list ? &v->u.list[i] : v;
        size_t start = s->n_digits;
        if (one->kind == MTPS_LIST && list) {
            TRY(put_pair(s, one, c, false, err));
            t = (struct text){s->digits + start, s->n_digits - start};
        } else {
            TRY(scalar(s, one, c->sent, &t, err));
        }
        if (one->kind == MTPS_REAL) use_comma(s, c->values, t);
        put_text(s, column, composed(s, c->values, t));
    }
    return ST_OK;
}

/* The value that a row has for a column, or NULL. */
static const struct mtps_value *sent_value(const struct row_parser *s, const struct mtps_value *values,
                                           const struct loaded_column *c)
{
    return c->sent < s->width && values[c->sent].kind != MTPS_MISSING ? &values[c->sent] : NULL;
}

/* ---- side tables ---- */

/* Cell of a row of a side table; a row that is not there has none. */
static struct text side_text(const struct row_parser *s, const struct loaded_column *c)
{
    return side_table_cell(&c->join->table, s->side[c->join->index], c->cell);
}

static bool is_chosen(const bool *chosen, size_t i)
{
    return !chosen || chosen[i];
}

/* Leaves SIZE_MAX in s->side for the side tables that these columns do not need. */
static void choose_sides(struct row_parser *s, const bool *columns)
{
    const struct mtps_model *m = s->model;
    size_t n = m->inputs.joins ? m->settings->data.n_joins : 0;
    for (size_t j = 0; j < n; j++) s->side[j] = !columns && m->inputs.joins[j].used ? 0 : SIZE_MAX;
    for (size_t c = 0; n && columns && c < m->schema->plan->n_columns; c++)
        if (columns[c] && m->inputs.columns[c].join) s->side[m->inputs.columns[c].join->index] = 0;
    for (size_t j = n; j-- > 0;)
        if (s->side[j] != SIZE_MAX && m->inputs.joins[j].key.join) s->side[m->inputs.joins[j].key.join->index] = 0;
}

/* The row of each chosen side table that the row's keys lead to. */
static enum status find_sides(struct row_parser *s, const struct mtps_value *values,
                              struct error *err)
{
    const struct mtps_model *m = s->model;
    for (size_t j = 0; m->inputs.joins && j < m->settings->data.n_joins; j++) {
        const struct loaded_join *join = &m->inputs.joins[j];
        struct text t = {NULL, 0};
        if (s->side[j] == SIZE_MAX) continue;
        s->side[j] = SIZE_MAX;
        const struct mtps_value *sent = sent_value(s, values, &join->key);
        if (sent) {
            TRY(scalar(s, sent, join->key.sent, &t, err));
            t = composed(s, join->key.values, t);
        } else if (join->key.join) {
            t = side_text(s, &join->key);
        }
        if (!is_missing(&join->key, &t)) s->side[j] = side_table_find(&join->table, join->key.values, t, INFINITY).row;
    }
    return ST_OK;
}

static enum status fill_side(struct row_parser *s, size_t column, struct error *err)
{
    if (!ARRAY_RESERVE(s->texts[column], s->max_texts[column], 1)) return mem_error(err, "values", sizeof(struct text));
    s->fields[column] = (struct raw_field){.v = s->texts[column], .n = 0};
    put_text(s, column, side_text(s, &s->model->inputs.columns[column]));
    return ST_OK;
}

/* Most bytes that the texts of a row's values take. */
static size_t row_bytes(const struct row_parser *s, const struct mtps_value *values, const bool *columns)
{
    const struct loaded_inputs *in = &s->model->inputs;
    const struct mtps_value *v;
    size_t bytes = NUMBER_TEXT;
    for (size_t c = 0; c < s->model->schema->plan->n_columns; c++)
        if (is_chosen(columns, c) && (v = sent_value(s, values, &in->columns[c])))
            bytes += value_bytes(v, between(&in->columns[c]));
    for (size_t j = 0; in->joins && j < s->model->settings->data.n_joins; j++)
        if (in->joins[j].used && (v = sent_value(s, values, &in->joins[j].key))) bytes += value_bytes(v, 0);
    return bytes;
}

enum status row_parser_read(struct row_parser *s, const struct mtps_value *values,
                              const bool *columns, struct error *err)
{
    const struct mtps_model *m = s->model;
    size_t n = m->schema->plan->n_columns;
    TRY(row_bytes_to_texts(s, &values, err));
    /* At once: texts that stand there already must not move. */
    size_t bytes = row_bytes(s, values, columns);
    if (!ARRAY_RESERVE(s->digits, s->max_digits, bytes)) return mem_error(err, "values", bytes);
    s->n_digits = 0;
    choose_sides(s, columns);
    TRY(find_sides(s, values, err));
    for (size_t c = 0; c < n; c++) {
        s->fields[c] = (struct raw_field){0};
        if (!is_chosen(columns, c)) continue;
        const struct mtps_value *sent = sent_value(s, values, &m->inputs.columns[c]);
        if (sent)
            TRY(fill_field(s, c, sent, err));
        else if (m->inputs.columns[c].join)
            TRY(fill_side(s, c, err));
    }
    return ST_OK;
}

/* ---- features ---- */

static enum status add_ids(struct row_parser *s, size_t feature, struct chunk *to, struct error *err)
{
    const struct schema *schema = s->model->schema;
    const struct schema_feature *f = &schema->features[feature];
    struct chunk_ids *ids = &to->ids[f->place];
    size_t n = 1;
    if (f->multi) {
        TRY(feature_ids(schema, feature, s->fields, s->scratch, &s->list, err));
        n = s->list.n;
    }
    uint64_t *keys = chunk_ids_room(ids, n);
    if (!keys) return mem_error(err, "keys", n * sizeof *keys);
    if (!f->multi) TRY(feature_id(schema, feature, s->fields, s->scratch, keys, err));
    if (f->multi && n) memcpy(keys, s->list.v, n * sizeof *keys);
    if (f->weighted && n) {
        memcpy(ids->factor + ids->n, s->list.weights, n * sizeof *ids->factor);
        item_weights_pool(f->pool, n, ids->factor + ids->n);
    }
    ids->n += n;
    return ST_OK;
}

static enum status add_feature(struct row_parser *s, size_t feature, struct chunk *to, struct error *err)
{
    const struct schema *schema = s->model->schema;
    const struct schema_feature *f = &schema->features[feature];
    switch (schema->plan->features[feature].store) {
    case STORE_SINGLE:
    case STORE_MULTI:
        return add_ids(s, feature, to, err);
    case STORE_ONE_HOT: {
        uint64_t key;
        bool present;
        TRY(feature_level(schema, feature, s->fields, s->scratch, &key, &present, err));
        to->one_hot[f->place][to->n_rows] = present ? chunk_level(s->model, f->place, key) : ONE_HOT_NONE;
        return ST_OK;
    }
    case STORE_NUMBER:
        TRY(feature_numbers(schema, feature, s->fields, s->scratch, s->numbers, err));
        if (f->kind == FEATURE_ID && !chunk_ids_room(&to->ids[f->place], 1))
            return mem_error(err, "keys", sizeof(uint64_t));
        chunk_put_numbers(to, feature, to->n_rows, s->numbers);
        return ST_OK;
    }
    return ST_OK;
}

static enum status add_row(struct row_parser *s, const struct mtps_value *values,
                           const struct row_part *part, struct chunk *to, struct error *err)
{
    const struct mtps_model *m = s->model;
    size_t tasks = m->settings->n_tasks;
    TRY(row_parser_read(s, values, part->columns, err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (is_chosen(part->features, i)) TRY(add_feature(s, i, to, err));
    if (part->features_only) return ST_OK;
    for (size_t k = 0; m->has_durations && k < tasks; k++)
        if (m->settings->tasks[k].loss == LOSS_COMPLETION)
            TRY(feature_duration(m->schema, k, s->fields, s->scratch, &to->durations[to->n_rows * tasks + k], err));
    return ST_OK;
}

enum status row_parser_add(struct row_parser *s, const struct mtps_value *values,
                           const struct row_part *part, struct chunk *to, struct error *err)
{
    static const struct row_part whole = {0};
    assert(to->model == s->model);
    chunk_begin_row(to);
    return chunk_end_row(to, add_row(s, values, part ? part : &whole, to, err));
}

/* ---- showing ---- */

static enum status see_feature(struct row_parser *s, size_t i, row_see *see, void *arg, struct error *err)
{
    const struct schema *schema = s->model->schema;
    uint64_t key;
    bool present;
    switch (schema->plan->features[i].store) {
    case STORE_SINGLE:
        TRY(feature_id(schema, i, s->fields, s->scratch, &key, err));
        see(arg, i, &key, 1, NULL);
        break;
    case STORE_MULTI:
        TRY(feature_ids(schema, i, s->fields, s->scratch, &s->list, err));
        see(arg, i, s->list.v, s->list.n, s->list.weights);
        break;
    case STORE_ONE_HOT:
        TRY(feature_level(schema, i, s->fields, s->scratch, &key, &present, err));
        see(arg, i, &key, present, NULL);
        break;
    case STORE_NUMBER:
        TRY(feature_numbers(schema, i, s->fields, s->scratch, s->numbers, err));
        see(arg, i, NULL, 0, s->numbers);
        break;
    }
    return ST_OK;
}

enum status row_parser_show(struct row_parser *s, const struct mtps_value *values, row_see *see,
                             void *arg, float *durations, struct error *err)
{
    const struct mtps_model *m = s->model;
    TRY(row_parser_read(s, values, NULL, err));
    for (size_t i = 0; i < m->schema->n_features; i++) TRY(see_feature(s, i, see, arg, err));
    for (size_t k = 0; k < m->settings->n_tasks; k++) {
        durations[k] = 0;
        if (m->settings->tasks[k].loss == LOSS_COMPLETION)
            TRY(feature_duration(m->schema, k, s->fields, s->scratch, &durations[k], err));
    }
    return ST_OK;
}

/* ---- the parser ---- */

enum status row_parser_open(struct row_parser *s, const struct mtps_model *m, struct error *err)
{
    size_t n_columns = m->schema->plan->n_columns;
    s->model = m;
    s->width = m->inputs.n;
    ARENA_ARRAY(&s->arena, s->fields, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->side, m->settings->data.n_joins + 1);
    ARENA_ARRAY(&s->arena, s->texts, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->max_texts, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->vectors, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->numbers, loaded_widest_feature(m));
    TRY(arena_status(&s->arena, "scorer", err));
    return feature_scratch_create(m->schema, &s->scratch, err);
}

void row_parser_close(struct row_parser *s)
{
    for (size_t c = 0; s->texts && c < s->model->schema->plan->n_columns; c++) mem_free(s->texts[c]);
    for (size_t c = 0; s->vectors && c < s->model->schema->plan->n_columns; c++) mem_free(s->vectors[c].numbers);
    feature_scratch_destroy(s->scratch);
    mem_free(s->digits);
    mem_free(s->list.v);
    arena_close(&s->row_arena);
    arena_close(&s->arena);
}
