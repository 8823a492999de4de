#include "worker/eval/column_groups.h"

#include <string.h>

#define WHAT "the features of a column"

/* Counts each feature in the groups of its columns. With lists[columns.n], it also enters it there. */
static enum status add_features(struct column_groups *g, size_t n_features,
                                size_t **lists, struct error *err)
{
    for (size_t f = 0; f < n_features; f++) {
        struct column_sources own = {.schema = g->columns.schema};
        const enum status st = column_sources_add_feature(&own, f, err);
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

enum status column_groups_find(const struct schema *s, size_t n_features,
                               struct column_groups *out, struct error *err)
{
    size_t **lists;
    *out = (struct column_groups){.columns = {.schema = s}};
    for (size_t f = 0; f < n_features; f++)
        TRY(column_sources_add_feature(&out->columns, f, err));
    ARENA_ARRAY(&out->arena, out->v, out->columns.n + 1);
    ARENA_ARRAY(&out->arena, lists, out->columns.n + 1);
    TRY(arena_status(&out->arena, WHAT, err));
    TRY(add_features(out, n_features, NULL, err));
    for (size_t i = 0; i < out->columns.n; i++) {
        const char *name =
            arena_printf(&out->arena, COLUMN_GROUP_PREFIX "%s", out->columns.names[i]);
        ARENA_ARRAY(&out->arena, lists[i], out->v[i].n);
        out->v[i] = (struct importance_group){name, lists[i], 0};
    }
    TRY(arena_status(&out->arena, WHAT, err));
    return add_features(out, n_features, lists, err);
}

void column_groups_close(struct column_groups *g)
{
    column_sources_close(&g->columns);
    arena_close(&g->arena);
}

const struct importance_group *column_groups_named(const struct column_groups *g,
                                                   const char *name)
{
    for (size_t i = 0; i < g->columns.n; i++)
        if (!strcmp(g->v[i].name, name)) return &g->v[i];
    return NULL;
}
