#include "serve/infer/deferred_features.h"

#include <string.h>

#include "common/kinds/loss.h"
#include "data/feature/feature_column.h"
#include "serve/infer/rank/roles.h"

_Static_assert((int)CHUNK_ROWS <= (int)EXPR_BLOCK_ROWS, "a chunk is one block");

struct deferred_features {
    const struct mtps_model *model;
    struct row_part whole; /* all selected features and columns, for a row of which nothing is deferred */
    struct row_part early; /* the features and columns that are still parsed row by row */
    /* `early` split in two: `groups` has the columns by which the deferred counters are grouped, and `rest` has
     * everything else. */
    struct row_part groups, rest;
    uint64_t *parts; /* the current row's values of the counters' `of` */
    struct feature_column **features;
    size_t n_features;
    struct feature_input *inputs; /* [n_inputs] the deferred features' inputs that are copied from each parsed row */
    size_t n_inputs;
    bool *is_counted;                   /* [n_columns] the column is a counter that is computed for the whole chunk */
    struct deferred_counters *counters; /* NULL if no counter is deferred */
    /* [n_sent] the indexes, among a request's inputs, at which the request may send its own values for the deferred
     * counters. */
    size_t *sent, n_sent;
    bool is_deferred[CHUNK_ROWS];
    struct expr_block *block;
    struct arena arena;
};

/* ---- the plan ---- */

/* Which of the model's columns and features are parsed row by row, with a flag for each. */
struct choice {
    bool *columns, *features;
    bool *reads, *ignored; /* scratch for the columns that one feature reads, and for a flag per feature */
};

static enum status open_choice(struct deferred_features *l, const struct row_part *part, struct choice *c,
                               struct error *err)
{
    const struct mtps_model *m = l->model;
    const size_t n_columns = m->schema->plan->n_columns, n = m->schema->n_features;
    ARENA_ARRAY(&l->arena, c->columns, n_columns + 1);
    ARENA_ARRAY(&l->arena, c->reads, n_columns + 1);
    ARENA_ARRAY(&l->arena, c->features, n + 1);
    ARENA_ARRAY(&l->arena, c->ignored, n + 1);
    ARENA_ARRAY(&l->arena, l->is_counted, n_columns + 1);
    TRY(arena_status(&l->arena, "scorer", err));
    for (size_t i = 0; i < n; i++) c->features[i] = !part || part->features[i];
    for (size_t i = 0; part && i < part->n_columns; i++) c->columns[part->columns[i]] = true;
    for (size_t i = 0; !part && i < n_columns; i++) c->columns[i] = !loaded_catalogue_is_unscored(&m->catalogue, i);
    return ST_OK;
}

/* Prepares to compute a feature for a whole chunk of rows at once. That is done only for a dense feature that is an
 * expression or a counter; a feature that just reads a column would be no faster. *out is NULL if the feature must
 * be computed row by row. */
static enum status open_feature(const struct deferred_features *l, size_t feature, struct arena *arena,
                                struct feature_column **out, struct error *err)
{
    const struct schema *s = l->model->schema;
    const struct feature_plan *p = &s->plan->features[feature];
    const bool is_counter = p->from == FROM_COLUMN && l->is_counted[p->column];
    *out = NULL;
    if (s->features[feature].kind != FEATURE_DENSE) return ST_OK;
    if (p->from != FROM_EXPR && !is_counter) return ST_OK;
    return feature_column_open(s, feature, l->is_counted, arena, out, err);
}

/* Checks whether a feature can be computed for a whole chunk of rows at once. If it cannot, the counters that it
 * reads are needed row by row too, and are unmarked in l->is_counted. *has_changed is set if any counter was
 * unmarked. */
static enum status check_feature(struct deferred_features *l, const struct choice *c, size_t feature, bool *has_changed,
                                 struct error *err)
{
    const size_t n_columns = l->model->schema->plan->n_columns;
    struct arena trial = {0};
    struct feature_column *column;
    const enum status st = open_feature(l, feature, &trial, &column, err);
    arena_close(&trial);
    if (st != ST_OK || column) return st;
    memset(c->reads, 0, n_columns * sizeof *c->reads);
    roles_choose_feature(l->model, feature, c->ignored, c->reads);
    for (size_t i = 0; i < n_columns; i++) {
        *has_changed |= c->reads[i] && l->is_counted[i];
        l->is_counted[i] &= !c->reads[i];
    }
    return ST_OK;
}

static enum status choose_counters(struct deferred_features *l, const struct choice *c, const bool *is_read,
                                   struct error *err)
{
    const struct mtps_model *m = l->model;
    const struct schema_plan *plan = m->schema->plan;
    bool has_changed = false;
    for (size_t i = 0; i < plan->n_columns; i++) {
        const struct loaded_counter *counter = m->inputs.columns[i].counter;
        l->is_counted[i] = c->columns[i] && counter && deferred_counters_suit(counter) && !m->named.is_column[i] &&
                           !(is_read && is_read[i]);
        has_changed |= l->is_counted[i];
    }
    for (size_t k = 0; k < m->settings->n_tasks; k++) {
        const struct schema_expr *duration = &plan->tasks[k].duration;
        for (size_t i = 0; i < duration->n; i++) l->is_counted[duration->inputs[i]] = false;
    }
    while (has_changed) {
        has_changed = false;
        for (size_t i = 0; i < m->schema->n_features; i++)
            if (c->features[i]) TRY(check_feature(l, c, i, &has_changed, err));
    }
    return ST_OK;
}

/* Chooses the features that are computed for a whole chunk, and takes them out of the selection `c`, which is parsed
 * row by row. */
static enum status choose_features(struct deferred_features *l, struct choice *c, struct error *err)
{
    const size_t n = l->model->schema->n_features;
    size_t most_inputs = 0;
    l->features = arena_take(&l->arena, n + 1, sizeof(struct feature_column *));
    TRY(arena_status(&l->arena, "scorer", err));
    for (size_t i = 0; i < n; i++) {
        struct feature_column *column = NULL;
        if (c->features[i]) TRY(open_feature(l, i, &l->arena, &column, err));
        if (!column) continue;
        l->features[l->n_features++] = column;
        c->features[i] = false;
        most_inputs += column->n_inputs;
    }
    ARENA_ARRAY(&l->arena, l->inputs, most_inputs + 1);
    TRY(arena_status(&l->arena, "scorer", err));
    for (size_t i = 0; i < l->n_features; i++)
        for (size_t k = 0; k < l->features[i]->n_inputs; k++)
            if (!l->is_counted[l->features[i]->columns[k]])
                l->inputs[l->n_inputs++] = feature_column_input(l->features[i], k);
    return ST_OK;
}

static enum status list_columns(struct deferred_features *l, const bool *columns, struct row_part *part,
                                struct error *err)
{
    const size_t n = l->model->schema->plan->n_columns;
    size_t *list;
    part->columns = ARENA_ARRAY(&l->arena, list, n + 1);
    TRY(arena_status(&l->arena, "scorer", err));
    part->n_columns = 0;
    for (size_t i = 0; i < n; i++)
        if (columns[i]) list[part->n_columns++] = i;
    return ST_OK;
}

static enum status make_parts(struct deferred_features *l, struct choice *c, struct error *err)
{
    const struct mtps_model *m = l->model;
    const size_t n = m->schema->plan->n_columns;
    bool *groups = memcpy(c->reads, l->is_counted, n * sizeof *c->reads), *rest;
    ARENA_ARRAY(&l->arena, l->sent, n + 1);
    ARENA_ARRAY(&l->arena, rest, n + 1);
    TRY(arena_status(&l->arena, "scorer", err));
    loaded_choose_groups(m, groups);
    for (size_t i = 0; i < n; i++) {
        groups[i] &= !l->is_counted[i];
        rest[i] = c->columns[i] && !l->is_counted[i];
        if (l->is_counted[i]) l->sent[l->n_sent++] = m->inputs.columns[i].sent;
    }
    l->early = l->whole;
    l->early.features = c->features;
    l->groups = l->rest = l->early;
    TRY(list_columns(l, groups, &l->groups, err));
    TRY(list_columns(l, rest, &l->rest, err));
    for (size_t i = 0; i < n; i++) rest[i] |= groups[i];
    TRY(list_columns(l, rest, &l->early, err));
    loaded_choose_groups(m, c->columns);
    return list_columns(l, c->columns, &l->whole, err);
}

static enum status open_counters(struct deferred_features *l, struct error *err)
{
    TRY(deferred_counters_create(l->model, l->is_counted, &l->arena, &l->counters, err));
    ARENA_ARRAY(&l->arena, l->parts, deferred_counters_n_parts(l->counters));
    return arena_status(&l->arena, "scorer", err);
}

static enum status plan(struct deferred_features *l, const struct row_part *part, const bool *is_read,
                        struct error *err)
{
    struct choice c;
    if (part) l->whole = *part;
    TRY(open_choice(l, part, &c, err));
    TRY(choose_counters(l, &c, is_read, err));
    TRY(choose_features(l, &c, err));
    if (!l->n_features) return ST_OK;
    TRY(make_parts(l, &c, err));
    if (l->n_sent) TRY(open_counters(l, err));
    return expr_block_create(&l->block, err);
}

enum status deferred_features_create(const struct mtps_model *m, const struct row_part *part, const bool *is_read,
                                     struct deferred_features **out, struct error *err)
{
    struct deferred_features *l = mem_zeroed(1, sizeof *l);
    *out = NULL;
    if (!l) return mem_error(err, "scorer", sizeof *l);
    l->model = m;
    const enum status st = plan(l, part, is_read, err);
    if (st == ST_OK && l->n_features)
        *out = l;
    else
        deferred_features_destroy(l);
    return st;
}

void deferred_features_destroy(struct deferred_features *l)
{
    if (!l) return;
    expr_block_destroy(l->block);
    arena_close(&l->arena);
    mem_free(l);
}

bool deferred_features_count(const struct deferred_features *l, size_t column)
{
    return l && l->is_counted[column];
}

const struct row_part *deferred_features_whole_part(const struct deferred_features *l)
{
    return &l->whole;
}

const struct deferred_counters *deferred_features_counters(const struct deferred_features *l)
{
    return l ? l->counters : NULL;
}

/* ---- rows ---- */

bool deferred_features_read_parts(const struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, uint64_t *parts)
{
    struct error ignored;
    return row_parser_read_part(parser, values, &l->groups, &ignored) == ST_OK &&
           deferred_counters_read_parts(l->counters, parser, parts, &ignored) == ST_OK;
}

static bool sends_counter(const struct deferred_features *l, const struct mtps_value *values, size_t width)
{
    for (size_t i = 0; width > l->model->inputs.n && i < l->n_sent; i++)
        if (l->sent[i] < width && values[l->sent[i]].kind != MTPS_MISSING) return true;
    return false;
}

/* Adds a row to the chunk without computing its deferred features, and saves the inputs from which they will be
 * computed for all rows at once. Returns false, and leaves the chunk as it was, if the row is bad, has an unusual
 * input value, or sends its own value for a deferred counter. */
static bool put_off(struct deferred_features *l, struct row_parser *parser, const struct mtps_value *values,
                    const uint64_t *parts, struct chunk *to)
{
    const size_t row = to->n_rows;
    struct error ignored;
    if (sends_counter(l, values, parser->width)) return false;
    if (row_parser_add(parser, values, parts ? &l->rest : &l->early, to, &ignored) != ST_OK) return false;
    bool ok = true;
    for (const struct feature_input *in = l->inputs; ok && in < l->inputs + l->n_inputs; in++)
        ok = feature_input_put(in, row, parser->fields);
    if (ok && l->counters && !parts)
        ok = deferred_counters_read_parts(l->counters, parser, l->parts, &ignored) == ST_OK;
    if (ok && l->counters)
        ok = deferred_counters_note(l->counters, parser, parts ? parts : l->parts, row, &ignored) == ST_OK;
    if (!ok) chunk_take_back_row(to);
    return ok;
}

/* Adds a row to the chunk. A row that fails is read again with nothing deferred, so that its first fault is the one
 * that is reported. */
enum status deferred_features_add(struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, const uint64_t *parts, struct chunk *to,
                                  struct error *err)
{
    const size_t row = to->n_rows, batch_row = parser->history.batch_row;
    const struct meter before = parser->meter;
    l->is_deferred[row] = put_off(l, parser, values, parts, to);
    if (l->is_deferred[row]) return ST_OK;
    parser->meter = before;
    parser->scratch->bad_column = SIZE_MAX;
    parser->history.batch_row = SIZE_MAX;
    const enum status st = row_parser_add(parser, values, &l->whole, to, err);
    parser->history.batch_row = batch_row;
    return st;
}

static enum status compute_feature(struct deferred_features *l, struct feature_column *c, struct chunk *to,
                                   struct error *err)
{
    const struct mtps_model *m = l->model;
    const size_t n = to->n_rows, place = m->schema->features[c->feature].place;
    const size_t stride = m->schema->n_dense;
    float raw[CHUNK_ROWS], numbers[CHUNK_ROWS];
    for (size_t k = 0; k < c->n_inputs; k++)
        if (l->is_counted[c->columns[k]])
            feature_column_put_counts(c, k, deferred_counters_values(l->counters, c->columns[k]), n);
    TRY(feature_column_compute(c, n, l->block, raw, err));
    fit_transform_many(&m->fit->columns[place], raw, n, numbers);
    float *dense = to->dense + place;
    for (size_t row = 0; row < n; row++)
        if (l->is_deferred[row]) dense[row * stride] = numbers[row];
    return ST_OK;
}

enum status deferred_features_finish(struct deferred_features *l, struct row_parser *parser, struct totals_cache *cache,
                                     struct chunk *to, struct error *err)
{
    if (!memchr(l->is_deferred, true, to->n_rows)) return ST_OK;
    if (l->counters)
        TRY(deferred_counters_compute(l->counters, &parser->history, cache, l->is_deferred, to->n_rows, err));
    for (size_t i = 0; i < l->n_features; i++) TRY(compute_feature(l, l->features[i], to, err));
    return ST_OK;
}
