#include "serve/infer/rank/item_groups.h"

#include <string.h>

enum { FLOATS_OF_PART = sizeof(uint64_t) / sizeof(float) };

size_t item_groups_share(const struct mtps_model *m, size_t bytes)
{
    for (size_t i = 0; i < m->history.n_counters; i++)
        if (deferred_counters_suit(&m->history.counters[i])) return bytes / 16;
    return 0;
}

/* Assigns each expression in the counters' `of` to the user or the item. Returns false if one reads both. */
static bool sort_parts(struct item_groups *g, const struct roles *roles, const struct mtps_model *m, bool *columns,
                       bool *is_read)
{
    const struct deferred_counters *counters = deferred_features_counters(roles->deferred);
    const struct loaded_history *h = &m->history;
    for (size_t k = 0; k < g->n_parts; k++) {
        const struct counter_part_place place = deferred_counters_part(counters, k);
        memset(columns, 0, m->schema->plan->n_columns * sizeof *columns);
        for (size_t i = 0; i < h->n_reader_columns; i++)
            columns[h->reader_columns[i]] |= counter_reader_part_reads(h->reader, place, i);
        const enum infer_role role = roles_of_columns(roles, m, columns);
        if (role == ROLE_PAIR) return false;
        g->is_users[k] = role == ROLE_USER;
        loaded_find_places(m, columns, g->is_users[k] ? g->reads_user : is_read);
    }
    for (size_t i = m->inputs.n; i < m->inputs.n_wide; i++)
        if (is_read[i]) g->optional[g->n_optional++] = i;
    return true;
}

enum status item_groups_open(struct item_groups *g, const struct roles *roles, const struct mtps_model *m, size_t bytes,
                             struct error *err)
{
    const struct deferred_counters *counters = deferred_features_counters(roles->deferred);
    bool *columns, *is_read;
    if (!counters || roles->item_input == SIZE_MAX || roles->time_varies) return ST_OK;
    g->n_parts = deferred_counters_n_parts(counters);
    ARENA_ARRAY(&g->arena, g->is_users, g->n_parts);
    ARENA_ARRAY(&g->arena, g->optional, m->inputs.n_wide);
    ARENA_ARRAY(&g->arena, g->user, g->n_parts);
    ARENA_ARRAY(&g->arena, g->parts, CHUNK_ROWS * g->n_parts);
    ARENA_ARRAY(&g->arena, columns, m->schema->plan->n_columns);
    ARENA_ARRAY(&g->arena, is_read, m->inputs.n_places);
    ARENA_ARRAY(&g->arena, g->reads_user, m->inputs.n_places);
    TRY(arena_status(&g->arena, "the plan for ranking", err));
    if (!sort_parts(g, roles, m, columns, is_read)) return ST_OK;
    item_cache_open(&g->cache, FLOATS_OF_PART * g->n_parts, item_groups_share(m, bytes));
    g->roles = roles;
    return ST_OK;
}

void item_groups_close(struct item_groups *g)
{
    item_cache_close(&g->cache);
    arena_close(&g->arena);
    *g = (struct item_groups){0};
}

/* Begins a request. The cache stays unused if a user's value that the counters' `of` reads is longer than an id that
 * could be cached. Those values are parsed again for each uncached item, and that is not charged to the request's
 * limit of work. Long values would thus let a request exceed the limit unnoticed. */
void item_groups_begin(struct item_groups *g, const struct mtps_value *user, size_t width)
{
    struct text bytes;
    g->knows_user = false;
    g->suits_user = g->roles != NULL;
    for (size_t i = 0; g->suits_user && i < width; i++)
        if (g->reads_user[i] && user[i].kind != MTPS_MISSING) g->suits_user = item_cache_id_bytes(&user[i], &bytes);
}

/* Copies the items' values out of the cache, because a later candidate may evict them. */
void item_groups_find(struct item_groups *g, const struct mtps_value *ids, size_t stride, size_t n, double time)
{
    const float *cached[CHUNK_ROWS] = {NULL};
    item_cache_find(&g->cache, ids, stride, n, time, cached);
    for (size_t i = 0; i < n; i++) PREFETCH(cached[i]);
    for (size_t i = 0; i < n; i++) {
        g->is_cached[i] = cached[i] != NULL;
        if (cached[i]) memcpy(g->parts + i * g->n_parts, cached[i], g->n_parts * sizeof *g->parts);
    }
}

static bool is_usual(const struct item_groups *g, const struct mtps_value *row, size_t width)
{
    struct text bytes;
    for (size_t k = 0; k < g->n_optional && g->optional[k] < width; k++)
        if (row[g->optional[k]].kind != MTPS_MISSING) return false;
    return item_cache_id_bytes(&row[g->roles->item_input], &bytes);
}

/* Evaluates the expressions in the counters' `of`, such as the author, for one candidate, and caches the results.
 * The meter that limits a request's work is switched off meanwhile, because every candidate has already been charged
 * a fixed cost, whether it is cached or not. */
static bool read_parts(struct item_groups *g, struct row_parser *parser, const struct mtps_value *row, uint64_t *parts)
{
    const uint64_t limit = parser->meter.limit;
    parser->meter.limit = 0;
    const bool ok = deferred_features_read_parts(g->roles->deferred, parser, row, parts);
    parser->meter.limit = limit;
    if (!ok) return false;
    item_cache_add(&g->cache, &row[g->roles->item_input], parser->history.span, (const void *)parts);
    memcpy(g->user, parts, g->n_parts * sizeof *parts);
    return g->knows_user = true;
}

const uint64_t *item_groups_get(struct item_groups *g, struct row_parser *parser, const struct mtps_value *row,
                                size_t i)
{
    if (!g->suits_user || !is_usual(g, row, parser->width)) return NULL;
    uint64_t *parts = g->parts + i * g->n_parts;
    if (!g->is_cached[i] || !g->knows_user) return read_parts(g, parser, row, parts) ? parts : NULL;
    for (size_t k = 0; k < g->n_parts; k++)
        if (g->is_users[k]) parts[k] = g->user[k];
    return parts;
}
