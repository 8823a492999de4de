/* Fills the fields of a row: from the request's values, and from the columns that the bundle adds to them. */
#include "serve/infer/row_parser.h"

#include "common/base/hash.h"

enum { READ_STEPS = 250, COLUMN_STEPS = 10 }; /* for the meter */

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

/* Gives key[join->n_keys], unless the row lacks one of these columns. */
static enum status read_key(struct row_parser *s, const struct mtps_value *values, const struct loaded_join *join,
                            char (*digits)[VALUES_ID], struct text *key, bool *is_whole, struct error *err)
{
    *is_whole = true;
    for (size_t k = 0; k < join->n_keys; k++) {
        const struct loaded_column *c = &join->keys[k];
        const struct mtps_value *sent = sent_value(s, values, c);
        key[k] = (struct text){NULL, 0};
        if (sent)
            TRY(row_values_key(s, c, sent, digits[k], &key[k], err));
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
        hash = side_table_hash_next(hash, k, side_key(join->keys->read.values, key[k], buf));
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
        char digits[JOIN_MAX_KEYS][VALUES_ID];
        bool is_whole;
        s->side[j] = SIZE_MAX;
        if (!s->needs_side[j]) continue;
        TRY(read_key(s, values, join, digits, key, &is_whole, err));
        if (!is_whole) continue;
        const struct side_match match = find_side(join, key, time);
        row_history_narrow(&s->history, (struct valid_times){match.after, match.until});
        s->side[j] = match.row;
    }
    return ST_OK;
}

static void fill_side(struct row_parser *s, size_t column)
{
    const struct loaded_column *c = &s->model->inputs.columns[column];
    struct text *t = &s->cells[column].room.text;
    *t = side_text(s, c);
    s->fields[column] = (struct raw_field){.v = t, .n = !row_text_is_missing(c, t)};
}

/* ---- a row ---- */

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
            TRY(row_values_fill(s, i, sent, err));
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
    if (s->row_arena.head || s->row_arena.failed_bytes) arena_close(&s->row_arena);
    TRY(meter_add(&s->meter, METER_VALUES, READ_STEPS + COLUMN_STEPS * part->n_columns, err));
    s->history.span = (struct valid_times){-(double)INFINITY, INFINITY};
    TRY(fill_sent(s, values, part, &n_unsent, err));
    TRY(read_clocks(s, 0, n_early_clocks, err));
    choose_sides(s, n_unsent);
    TRY(find_sides(s, values, err));
    for (size_t i = 0; i < n_unsent; i++)
        if (s->model->inputs.columns[s->unsent[i]].join) fill_side(s, s->unsent[i]);
    if (s->row_arena.failed_bytes) return arena_status(&s->row_arena, "values", err);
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
    ARENA_ARRAY(&s->arena, s->cells, n_columns + 1);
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
    for (size_t c = 0; s->cells && c < s->model->schema->plan->n_columns; c++) {
        field_room_close(&s->cells[c].room);
        mem_free(s->cells[c].items);
        mem_free(s->cells[c].texts);
    }
    row_history_close(&s->history);
    feature_scratch_destroy(s->scratch);
    mem_free(s->list.v);
    arena_close(&s->row_arena);
    arena_close(&s->arena);
}
