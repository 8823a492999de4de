#include "worker/eval/column_groups.h"

#include <string.h>

#include "common/config/config.h"

#define WHAT "the features of a column"

/* The counter that gives column i, or NULL. */
static const struct counter_cfg *counter_of(const struct column_sources *c, size_t i)
{
    if (column_owner(c->schema, c->names[i]) != COLUMN_OF_COUNTER) return NULL;
    return counter_named(&c->schema->settings->data, c->names[i]);
}

static bool measures_time(const struct counter_cfg *counter)
{
    return counter->gives == COUNTER_AGE || counter->gives == COUNTER_SECONDS;
}

/* Adds the columns that a feature is computed from. A counter's time column is one of them only if the counter
 * measures time. Otherwise the time, which merely orders the rows, would get the importance of all counters. */
static enum status add_sources(struct column_sources *c, size_t feature, struct error *err)
{
    const size_t first = c->n;
    TRY(column_sources_add_feature(c, feature, err));
    for (size_t i = first; i < c->n; i++) {
        const struct counter_cfg *counter = counter_of(c, i);
        if (counter && measures_time(counter)) TRY(column_sources_add_text(c, &counter->time, err));
    }
    return ST_OK;
}

static enum status add_uses_of_counter(struct column_sources *c, const struct counter_cfg *counter, struct error *err)
{
    const struct text_cfg texts[] = {counter->where, counter->sum, counter->mean, counter->value, counter->once_per};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) TRY(column_sources_add_text(c, &texts[i], err));
    if (!measures_time(counter)) TRY(column_sources_add_text(c, &counter->time, err));
    return column_sources_add_group(c, counter, err);
}

static enum status find_other_uses(struct column_groups *g, struct error *err)
{
    const struct data_cfg *data = &g->columns.schema->settings->data;
    for (size_t i = 0; i < g->columns.n; i++) {
        const struct counter_cfg *counter = counter_of(&g->columns, i);
        const int join = column_owner(g->columns.schema, g->columns.names[i]);
        if (counter)
            TRY(add_uses_of_counter(&g->other_uses, counter, err));
        else if (join >= 0 && data->joins[join].as_of.text)
            TRY(column_sources_add_text(&g->other_uses, &data->time, err));
    }
    return ST_OK;
}

/* Counts the features that are computed from each column. With lists[columns.n], it also lists them there. */
static enum status add_features(struct column_groups *g, size_t n_features, size_t **lists, struct error *err)
{
    for (size_t f = 0; f < n_features; f++) {
        struct column_sources own = {.schema = g->columns.schema};
        const enum status st = add_sources(&own, f, err);
        for (size_t i = 0; st == ST_OK && i < own.n; i++) {
            const size_t column = name_index_find(&g->columns.index, own.names[i]);
            if (lists) lists[column][g->v[column].n] = f;
            g->v[column].n++;
        }
        column_sources_close(&own);
        TRY(st);
    }
    return ST_OK;
}

enum status column_groups_find(const struct schema *s, size_t n_features, struct column_groups *out, struct error *err)
{
    size_t **lists;
    *out = (struct column_groups){.columns = {.schema = s}, .other_uses = {.schema = s}};
    for (size_t f = 0; f < n_features; f++) TRY(add_sources(&out->columns, f, err));
    TRY(find_other_uses(out, err));
    ARENA_ARRAY(&out->arena, out->v, out->columns.n + 1);
    ARENA_ARRAY(&out->arena, lists, out->columns.n + 1);
    TRY(arena_status(&out->arena, WHAT, err));
    TRY(add_features(out, n_features, NULL, err));
    for (size_t i = 0; i < out->columns.n; i++) {
        const char *name = arena_printf(&out->arena, COLUMN_GROUP_PREFIX "%s", out->columns.names[i]);
        ARENA_ARRAY(&out->arena, lists[i], out->v[i].n);
        out->v[i] = (struct importance_group){name, lists[i], 0};
    }
    TRY(arena_status(&out->arena, WHAT, err));
    return add_features(out, n_features, lists, err);
}

void column_groups_close(struct column_groups *g)
{
    column_sources_close(&g->columns);
    column_sources_close(&g->other_uses);
    arena_close(&g->arena);
}

const struct importance_group *column_groups_named(const struct column_groups *g, const char *name)
{
    for (size_t i = 0; i < g->columns.n; i++)
        if (!strcmp(g->v[i].name, name)) return &g->v[i];
    return NULL;
}
