/* From a request's raw values to the texts that a file would hold, and to the columns that the
 * bundle adds to them. */
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/number.h"
#include "data/feature/feature.h"
#include "common/base/text/raw_text.h"
#include "data/feature/number_lists.h"
#include "data/feature/values/values_elements.h"
#include "serve/infer/row_parser.h"

enum { NUMBER_TEXT = VALUES_ID };
/* For the meter. */
enum { READ_STEPS = 200, COLUMN_STEPS = 10, COMPOSED_BYTE_STEPS = 25, SHORT_REAL_STEPS = 600 };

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
    size_t bytes = v->kind == MTPS_MISSING ? sizeof "null" + joint : 2;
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

/* A fraction with up to 15 digits is printed at the first attempt. */
static enum status count_real(struct row_parser *s, double v, size_t length, struct error *err)
{
    if (!s->meter.limit) return ST_OK;
    uint64_t steps = expr_steps_to_print(v);
    bool is_short = length <= DBL_DIG && fabs(v) > 1e-30 && fabs(v) < 1e15;
    return meter_add(&s->meter, METER_VALUES, is_short && steps > SHORT_REAL_STEPS ? SHORT_REAL_STEPS : steps, err);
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
        if (out->s) return count_real(s, x.f, SIZE_MAX, err);
        break;
    case MTPS_LIST:
        return misfit(s, input, "got a list, but this input takes a single value", err);
    default:
        return misfit(s, input, "the value has an unknown kind", err);
    }
    *out = value_id_text(&x, s->digits + s->n_digits);
    s->n_digits += out->n;
    return x.kind == VALUE_FLOAT ? count_real(s, x.f, out->n, err) : ST_OK;
}

static void put_bytes(struct row_parser *s, const char *bytes, size_t n)
{
    if (n) memcpy(s->digits + s->n_digits, bytes, n);
    s->n_digits += n;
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
        if (i && v->u.list[i].kind == MTPS_REAL) values_with_decimal_sign(c->values, t, s->digits + s->n_digits - t.n);
        if (v->u.list[i].kind != MTPS_TEXT) continue; /* a number is there already */
        if (quotes)
            put_escaped(s, t);
        else
            put_bytes(s, t.s, t.n);
    }
    return ST_OK;
}

/* In a list of numbers, a missing element keeps its position. */
static bool keeps_gaps(const struct row_parser *s, const struct loaded_column *c)
{
    return c->form.is_number && number_list_split(s->model->schema, c->form.name);
}

/* A list as the one text that a file would hold. */
static enum status join(struct row_parser *s, const struct mtps_value *v,
                        const struct loaded_column *c, struct text *out, struct error *err)
{
    size_t start = s->n_digits;
    const bool has_gaps = keeps_gaps(s, c);
    bool quotes = has_gaps && values_normalized(c->values);
    for (size_t i = 0; values_normalized(c->values) && i < v->n; i++) quotes |= needs_quotes(c, &v->u.list[i]);
    if (quotes) put_bytes(s, "[", 1);
    for (size_t i = 0; i < v->n; i++) {
        const struct mtps_value *item = &v->u.list[i];
        bool quoted = quotes && (item->kind == MTPS_TEXT || item->kind == MTPS_LIST);
        struct text t = {0};
        if (i) put_bytes(s, quotes ? "," : c->joint, quotes ? 1 : strlen(c->joint));
        if (quoted) put_bytes(s, "\"", 1);
        if (item->kind == MTPS_LIST)
            TRY(put_pair(s, item, c, quotes, err));
        else
            TRY(scalar(s, item, c->sent, &t, err));
        if (item->kind == MTPS_TEXT && quotes) put_escaped(s, t);
        if (item->kind == MTPS_TEXT && !quotes) put_bytes(s, t.s, t.n);
        if (has_gaps && item->kind != MTPS_LIST && !t.n) put_bytes(s, "null", strlen("null"));
        if (quoted) put_bytes(s, "\"", 1);
    }
    if (quotes) put_bytes(s, "]", 1);
    *out = (struct text){s->digits + start, s->n_digits - start};
    return ST_OK;
}

/* A text of the request with its letters as a file's reader gives them: in room of its own, which
 * value_bytes() has asked for. */
static struct text composed(struct row_parser *s, const struct values_cfg *values, struct text t)
{
    if (!t.s || !values_normalized(values) || !values_may_compose(t)) return t;
    char *own = s->digits + s->n_digits;
    meter_note(&s->meter, METER_VALUES, t.n * COMPOSED_BYTE_STEPS);
    put_bytes(s, t.s, t.n);
    return (struct text){own, values_compose(own, t.n)};
}

static void put_text(struct row_parser *s, size_t column, struct text t)
{
    if (row_text_is_missing(&s->model->inputs.columns[column], &t)) return;
    s->texts[column][s->fields[column].n++] = t;
}

static struct text trimmed_if_sent(const struct loaded_column *c, struct text t)
{
    return c->trims_sent && t.s ? raw_text_trim(t) : t;
}

/* Gives a column the texts that a file would have for this value. A list stays several texts if
 * the column takes lists, and is joined into one if it has a separator instead. */
static enum status fill_field(struct row_parser *s, size_t column, const struct mtps_value *v,
                              struct error *err)
{
    const struct loaded_column *c = &s->model->inputs.columns[column];
    const bool may_be_marker = v->kind == MTPS_LIST && v->n == 1 && values_match_by_value(c->values);
    if (c->vector && !(may_be_marker && keeps_gaps(s, c)) && row_take_vector(s, column, v)) return ST_OK;
    if (c->is_counted && row_take_count(s, column, v)) return ST_OK;
    struct text t;
    bool list = v->kind == MTPS_LIST && c->list, joined = v->kind == MTPS_LIST && !c->list && c->joint;
    size_t n = list ? v->n : 1;
    if (!ARRAY_RESERVE(s->texts[column], s->max_texts[column], n)) return mem_error(err, "values", n * sizeof t);
    s->fields[column] = (struct raw_field){.v = s->texts[column], .n = 0};
    if (joined) {
        TRY(join(s, v, c, &t, err));
        if (s->meter.limit && values_may_compose(t)) meter_note(&s->meter, METER_VALUES, t.n * COMPOSED_BYTE_STEPS);
        if (values_normalized(c->values)) t.n = values_compose(s->digits + (t.s - s->digits), t.n);
        if (c->has_arrays && t.n && !may_be_marker)
            s->texts[column][s->fields[column].n++] = t;
        else
            put_text(s, column, trimmed_if_sent(c, t));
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
        if (one->kind == MTPS_REAL) values_with_decimal_sign(c->values, t, s->digits + start);
        if (list && !t.n && keeps_gaps(s, c)) t = raw_text_of("[" "null" "]");
        put_text(s, column, trimmed_if_sent(c, composed(s, c->values, t)));
    }
    return ST_OK;
}

/* The value that a row has for a column, or NULL. */
static const struct mtps_value *sent_value(const struct row_parser *s, const struct mtps_value *values,
                                           const struct loaded_column *c)
{
    if (c->sent >= s->width) return NULL;
    const struct mtps_value *v = &values[c->sent];
    if (v->kind == MTPS_LIST && v->n <= 1 && loaded_unwraps(s->model, c->sent)) v = v->n ? v->u.list : NULL;
    return v && v->kind != MTPS_MISSING ? v : NULL;
}

/* ---- side tables ---- */

/* Cell of a row of a side table; a row that is not there has none. */
static struct text side_text(const struct row_parser *s, const struct loaded_column *c)
{
    return side_table_cell(&c->join->table, s->side[c->join->index], c->cell);
}

/* Marks the side tables that the unsent columns need. */
static void choose_sides(struct row_parser *s, size_t n_unsent)
{
    const struct mtps_model *m = s->model;
    size_t n = m->inputs.joins ? m->settings->data.n_joins : 0;
    for (size_t j = 0; j < n; j++) s->needs_side[j] = false;
    for (size_t i = 0; i < n_unsent; i++) {
        const struct loaded_join *join = m->inputs.columns[s->unsent[i]].join;
        if (!join || s->needs_side[join->index]) continue;
        for (size_t t = 0; t < join->n_chain; t++) s->needs_side[join->chain[t]->index] = true;
    }
}

/* The text of a key's column. Of a slot's values, it is the first that is not missing. */
static enum status key_text(struct row_parser *s, const struct mtps_value *v, const struct loaded_column *c,
                            struct text *out, struct error *err)
{
    const bool is_slot = v->kind == MTPS_LIST && c->list;
    for (size_t i = 0; i < (is_slot ? v->n : 1); i++) {
        TRY(scalar(s, is_slot ? &v->u.list[i] : v, c->sent, out, err));
        *out = trimmed_if_sent(c, composed(s, c->values, *out));
        if (!is_slot || !row_text_is_missing(c, out)) break;
    }
    return ST_OK;
}

/* Gives key[join->n_keys], unless the row lacks one of these columns. */
static enum status read_key(struct row_parser *s, const struct mtps_value *values, const struct loaded_join *join,
                            struct text *key, bool *is_whole, struct error *err)
{
    *is_whole = true;
    for (size_t k = 0; k < join->n_keys; k++) {
        const struct loaded_column *c = &join->keys[k];
        const struct mtps_value *sent = sent_value(s, values, c);
        key[k] = (struct text){NULL, 0};
        if (sent)
            TRY(key_text(s, sent, c, &key[k], err));
        else if (c->join)
            key[k] = side_text(s, c);
        *is_whole &= !row_text_is_missing(c, &key[k]);
    }
    return ST_OK;
}

/* As side_table_find(). A bundle has its rows in the order of their keys, so the directory already tells
 * where the cells roughly are, and they arrive while the keys are compared. */
static struct side_match find_side(const struct loaded_join *join, const struct text *key, double time)
{
    const struct side_table *t = &join->table;
    char buf[VALUES_ID];
    uint64_t hash = 0;
    for (size_t k = 0; k < join->n_keys; k++)
        hash = side_table_hash_next(hash, k, side_key(join->keys->values, key[k], buf));
    const size_t first = t->keys.directory[lookup_entry(hash_mix(hash), t->keys.bits)];
    if (!side_table_is_dated(t) && t->n_cells && first + 2 < t->n_rows) {
        PREFETCH(t->keys.keys + first);
        PREFETCH(side_table_cell(t, first, 0).s);
        PREFETCH(side_table_cell(t, first + 2, 0).s);
    }
    return side_table_find_hash(t, hash, time);
}

/* The row of each chosen side table that the row's keys lead to. */
static enum status find_sides(struct row_parser *s, const struct mtps_value *values,
                              struct error *err)
{
    const struct mtps_model *m = s->model;
    double time = m->history.has_dated_table ? s->history.times[0] : (double)INFINITY;
    for (size_t j = 0; m->inputs.joins && j < m->settings->data.n_joins; j++) {
        const struct loaded_join *join = &m->inputs.joins[j];
        struct text key[JOIN_MAX_KEYS];
        bool is_whole;
        s->side[j] = SIZE_MAX;
        if (!s->needs_side[j]) continue;
        TRY(read_key(s, values, join, key, &is_whole, err));
        if (!is_whole) continue;
        const struct side_match match = find_side(join, key, time);
        row_history_narrow(&s->history, (struct valid_times){match.after, match.until});
        s->side[j] = match.row;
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

/* ---- a row ---- */

/* Most bytes that the texts of a row's values take. */
static size_t row_bytes(const struct row_parser *s, const struct mtps_value *values, const struct row_part *part)
{
    const struct loaded_inputs *in = &s->model->inputs;
    const struct mtps_value *v;
    size_t bytes = NUMBER_TEXT;
    for (size_t k = 0; k < part->n_columns; k++) {
        const struct loaded_column *c = &in->columns[part->columns[k]];
        if ((v = sent_value(s, values, c))) bytes += value_bytes(v, between(c));
    }
    for (size_t j = 0; in->joins && j < s->model->settings->data.n_joins; j++)
        for (size_t k = 0; in->joins[j].used && k < in->joins[j].n_keys; k++)
            if ((v = sent_value(s, values, &in->joins[j].keys[k]))) bytes += value_bytes(v, 0);
    return bytes;
}

/* Fills the chosen columns for which the row has values. Leaves in s->unsent[*n] the others that
 * the bundle can fill. An empty text says that a counter is missing, whatever its state, and a text of NULL says
 * so of a side table's column. */
static enum status fill_sent(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                             size_t *n, struct error *err)
{
    for (size_t k = 0; k < part->n_columns; k++) {
        size_t i = part->columns[k];
        const struct loaded_column *c = &s->model->inputs.columns[i];
        s->fields[i] = (struct raw_field){0};
        const struct mtps_value *sent = sent_value(s, values, c);
        if (sent && sent->kind == MTPS_TEXT && !sent->n && (c->counter || (c->join && !sent->u.text))) continue;
        if (sent)
            TRY(fill_field(s, i, sent, err));
        else if (c->join || c->counter)
            s->unsent[(*n)++] = i;
    }
    return ST_OK;
}

static enum status read_clocks(struct row_parser *s, size_t first, size_t end, struct error *err)
{
    for (size_t i = first; i < end; i++) TRY(row_history_read_clock(&s->history, i, s->fields, err));
    return ST_OK;
}

static enum status fill_counters(struct row_parser *s, const struct row_part *part, size_t n_unsent, struct error *err)
{
    bool has_begun = false;
    for (size_t i = 0; i < n_unsent; i++) {
        const struct loaded_counter *counter = s->model->inputs.columns[s->unsent[i]].counter;
        if (!counter) continue;
        if (!has_begun) row_history_begin_counters(&s->history, s->fields);
        has_begun = true;
        TRY(row_history_count(&s->history, counter, &s->fields[s->unsent[i]], err));
        if (!part->is_timeless) counter_ages_note(&s->history.ages, counter, s->history.times);
    }
    return ST_OK;
}

/* Each step may read what the earlier ones have filled: the row's own values, the time for dated
 * side tables, the side tables, the other clocks, and the counters. */
enum status row_parser_read_part(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                                 struct error *err)
{
    const struct loaded_history *history = &s->model->history;
    size_t n_clocks = part->keeps_times ? 0 : history->n_clocks, n_unsent = 0;
    size_t n_early_clocks = n_clocks && history->has_dated_table;
    TRY(row_bytes_to_texts(s, &values, err));
    /* At once: texts that stand there already must not move. */
    size_t bytes = row_bytes(s, values, part);
    TRY(meter_add(&s->meter, METER_VALUES, READ_STEPS + COLUMN_STEPS * part->n_columns + bytes, err));
    if (!ARRAY_RESERVE(s->digits, s->max_digits, bytes)) return mem_error(err, "values", bytes);
    s->n_digits = 0;
    s->history.span = (struct valid_times){-(double)INFINITY, INFINITY};
    TRY(fill_sent(s, values, part, &n_unsent, err));
    TRY(read_clocks(s, 0, n_early_clocks, err));
    choose_sides(s, n_unsent);
    TRY(find_sides(s, values, err));
    for (size_t i = 0; i < n_unsent; i++)
        if (s->model->inputs.columns[s->unsent[i]].join) TRY(fill_side(s, s->unsent[i], err));
    TRY(read_clocks(s, n_early_clocks, n_clocks, err));
    TRY(fill_counters(s, part, n_unsent, err));
    return s->meter.limit ? meter_add_fields(&s->meter, s->fields, part->columns, part->n_columns, err) : ST_OK;
}

enum status row_parser_read(struct row_parser *s, const struct mtps_value *values,
                              const bool *columns, struct error *err)
{
    struct row_part part = {.columns = s->chosen};
    for (size_t c = 0; c < s->model->schema->plan->n_columns; c++) {
        if (columns ? columns[c] : !loaded_catalogue_is_unscored(&s->model->catalogue, c))
            s->chosen[part.n_columns++] = c;
        else
            s->fields[c] = (struct raw_field){0};
    }
    return row_parser_read_part(s, values, &part, err);
}

/* ---- events ---- */

static enum status add_events(struct row_parser *s, const struct mtps_value *events, size_t n, size_t *at,
                              struct error *err)
{
    const struct loaded_events *e = &s->model->history.events;
    for (*at = 0; *at < n; ++*at) {
        for (size_t i = 0; i < e->n; i++) s->event[e->places[i]] = events[*at * e->n + i];
        TRY(row_parser_read(s, s->event, e->columns, err));
        TRY(row_history_add_event(&s->history, s->fields, err));
    }
    *at = SIZE_MAX;
    return row_history_settle_events(&s->history, err);
}

enum status row_parser_set_events(struct row_parser *s, const struct mtps_value *events, size_t n, size_t *at,
                                  struct error *err)
{
    size_t width = s->width;
    s->width = s->model->inputs.n_places;
    enum status st = add_events(s, events, n, at, err);
    s->width = width;
    if (st != ST_OK) row_history_clear_events(&s->history);
    return st;
}

/* ---- the parser ---- */

enum status row_parser_open(struct row_parser *s, const struct mtps_model *m, struct error *err)
{
    size_t n_columns = m->schema->plan->n_columns;
    s->model = m;
    s->width = m->inputs.n;
    ARENA_ARRAY(&s->arena, s->fields, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->side, m->settings->data.n_joins + 1);
    ARENA_ARRAY(&s->arena, s->needs_side, m->settings->data.n_joins + 1);
    ARENA_ARRAY(&s->arena, s->texts, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->max_texts, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->vectors, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->counts, m->settings->data.n_counters ? n_columns : 1);
    ARENA_ARRAY(&s->arena, s->numbers, loaded_widest_feature(m));
    ARENA_ARRAY(&s->arena, s->chosen, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->unsent, n_columns + 1);
    ARENA_ARRAY(&s->arena, s->event, m->inputs.n_places + 1);
    TRY(arena_status(&s->arena, "scorer", err));
    TRY(meter_open(&s->meter, m, &s->arena, err));
    TRY(row_history_open(&s->history, m, &s->meter, err));
    return feature_scratch_create(m->schema, &s->scratch, err);
}

void row_parser_close(struct row_parser *s)
{
    for (size_t c = 0; s->texts && c < s->model->schema->plan->n_columns; c++) mem_free(s->texts[c]);
    for (size_t c = 0; s->vectors && c < s->model->schema->plan->n_columns; c++) mem_free(s->vectors[c].numbers);
    row_history_close(&s->history);
    feature_scratch_destroy(s->scratch);
    mem_free(s->digits);
    mem_free(s->list.v);
    arena_close(&s->row_arena);
    arena_close(&s->arena);
}
