/* Answers pulls and remembers them (pulls.h). Keys are looked up in groups that run across tables: a shard among
 * many has only a few keys of each table, and their cache misses should still overlap. */
#include "ps/pulls.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/short_copy.h"
#include "common/net/same_keys.h"

void pulls_make(struct arena *a, size_t depth, size_t n_tables, struct pulls *p)
{
    *p = (struct pulls){.depth = depth, .n_tables = n_tables};
    ARENA_ARRAY(a, p->ring, depth);
    for (size_t i = 0; p->ring && i < depth; i++) ARENA_ARRAY(a, p->ring[i].tables, n_tables);
}

void pulls_close(struct pulls *p)
{
    for (size_t i = 0; p->ring && i < p->depth; i++) buffer_close(&p->ring[i].memory);
}

/* Lets table t skip its hash look-ups, if an earlier table of this pull was asked for the same keys and stores every
 * key under the same row number (table_is_twin()). Table t then reuses the row numbers found in that table. They are
 * stored in `room` if they have no array yet. */
static void follow_twin(struct pulled_table *pulled, struct table *const *tables, size_t t, uint32_t *room)
{
    for (size_t twin = t; pulled[twin].earlier != twin;) {
        twin = pulled[twin].earlier;
        if (!table_is_twin(tables[twin], tables[t])) continue;
        if (!pulled[twin].numbers) pulled[twin].numbers = room;
        pulled[t].numbers = pulled[twin].numbers;
        pulled[t].has_numbers = true;
        return;
    }
}

/* Copies the keys of a pull; tables with the same keys share one copy. `numbers` has space for a row number for each
 * key of the pull. */
static void take_keys(struct pulled_table *pulled, size_t n_tables, struct table *const *tables,
                      const struct pull_request *requests, uint32_t *numbers)
{
    struct same_keys same;
    same_keys_begin(&same, n_tables);
    for (size_t t = 0; t < n_tables; numbers += requests[t++].n) {
        const struct wire_keys list = {requests[t].n, requests[t].keys};
        const size_t earlier = same_keys_add(&same, t, list);
        if (earlier != t && requests[earlier].n == list.n) {
            pulled[t].earlier = earlier;
            pulled[t].keys = pulled[earlier].keys;
            follow_twin(pulled, tables, t, numbers);
        } else if (list.n) {
            memcpy(pulled[t].keys, list.keys, list.n * sizeof *list.keys);
        }
    }
}

/* Allocates the arrays that record a pull, and copies its keys into them. *drawn gets space for the random initial
 * weights of all its keys. */
static enum status begin_pull(struct pull *pull, size_t n_tables, struct table *const *tables,
                              const struct pull_request *requests, float **drawn, struct error *err)
{
    enum { KEY_BYTES = sizeof(uint64_t) + 2 * sizeof(void *) + sizeof(uint32_t) };
    enum { SPARE_KEYS = 64 };
    size_t n = 0, bytes = 0, spare = 0;
    for (size_t t = 0; t < n_tables; t++) {
        pull->tables[t].n = 0;
        if (!requests[t].n) continue;
        size_t key_bytes = KEY_BYTES + table_dim(tables[t]) * sizeof(float);
        n += requests[t].n;
        bytes += requests[t].n * key_bytes;
        if (SPARE_KEYS * key_bytes > spare) spare = SPARE_KEYS * key_bytes;
    }
    /* When the buffer must grow, it gets half as much again. The number of keys in a pull varies from step to step,
     * and the margin spares later steps an allocation. */
    if (bytes >= pull->memory.capacity) bytes += bytes / 2 + spare;
    uint64_t *keys = wire_scratch(&pull->memory, bytes);
    if (!keys) {
        mem_error(err, "embedding rows of a reply", bytes);
        return ST_NOMEM;
    }
    struct row **rows = (void *)(keys + n);
    const float **initial = (void *)(rows + n);
    uint32_t *numbers = (void *)(initial + n);
    *drawn = (void *)(numbers + n);
    for (size_t t = 0, at = 0; t < n_tables; at += requests[t++].n) {
        if (!requests[t].n) continue;
        pull->tables[t] = (struct pulled_table){.n = requests[t].n,
                                                .keys = keys + at,
                                                .rows = rows + at,
                                                .initial = initial + at,
                                                .moves = table_moves(tables[t]),
                                                .earlier = t};
    }
    take_keys(pull->tables, n_tables, tables, requests, numbers);
    return ST_OK;
}

/* A group of keys that are looked up together, so that their cache misses overlap. It may span tables; each of
 * `searches` has consecutive keys of one table. */
struct group {
    size_t n, n_keys;
    struct table_search searches[TABLE_SEARCH_KEYS];
    float *weights[TABLE_SEARCH_KEYS];
    const float **initial[TABLE_SEARCH_KEYS];
    float *drawn; /* the next initial weights go here */
};

static void answer_search(struct group *g, size_t k)
{
    const struct table_search *s = &g->searches[k];
    uint32_t missing[TABLE_SEARCH_KEYS];
    size_t n = table_copy_weights(s->table, s->n, s->rows, g->weights[k], missing);
    if (!n) return;
    uint64_t keys[TABLE_SEARCH_KEYS];
    size_t dim = table_dim(s->table);
    if (!table_starts_at_random(s->table)) {
        table_initial(s->table, 0, g->drawn);
        for (size_t i = 0; i < n; i++) short_copy(dim, g->drawn, g->weights[k] + missing[i] * dim);
        return;
    }
    for (size_t i = 0; i < n; i++) keys[i] = s->keys[missing[i]];
    table_initial_many(s->table, n, keys, g->drawn);
    for (size_t i = 0; i < n; i++, g->drawn += dim) {
        g->initial[k][missing[i]] = g->drawn;
        short_copy(dim, g->drawn, g->weights[k] + missing[i] * dim);
    }
}

static void answer_group(struct group *g)
{
    table_search(g->n, g->searches);
    for (size_t k = 0; k < g->n; k++) answer_search(g, k);
    g->n = g->n_keys = 0;
}

enum status pulls_answer(struct pulls *p, struct table *const *tables, const struct pull_request *requests,
                         struct error *err)
{
    struct pull *pull = &p->ring[p->oldest];
    struct group g;
    g.n = g.n_keys = 0;
    TRY(begin_pull(pull, p->n_tables, tables, requests, &g.drawn, err));
    p->oldest = (p->oldest + 1) % p->depth;
    for (size_t t = 0; t < p->n_tables; t++) {
        const struct pulled_table *to = &pull->tables[t];
        for (size_t at = 0, n; at < to->n; at += n) {
            n = TABLE_SEARCH_KEYS - g.n_keys;
            if (n > to->n - at) n = to->n - at;
            g.weights[g.n] = requests[t].weights + at * table_dim(tables[t]);
            g.initial[g.n] = to->initial + at;
            g.searches[g.n++] = (struct table_search){
                tables[t], n, to->keys + at, to->rows + at, to->numbers ? to->numbers + at : NULL, to->has_numbers};
            g.n_keys += n;
            if (g.n_keys == TABLE_SEARCH_KEYS) answer_group(&g);
        }
    }
    answer_group(&g);
    return ST_OK;
}

void pulls_prefetch(const struct pulls *p, struct table *const *tables)
{
    enum { FIRST_ROWS = 64 };
    const struct pulled_table *pulled = p->ring[p->oldest].tables;
    for (size_t t = 0; t < p->n_tables; t++) {
        if (!pulled[t].n) continue;
        table_wake(tables[t]);
        PREFETCH_FAR(pulled[t].keys);
        PREFETCH_FAR(pulled[t].rows);
    }
    for (size_t t = 0; t < p->n_tables; t++) {
        size_t n = pulled[t].n < FIRST_ROWS ? pulled[t].n : FIRST_ROWS;
        if (n) table_prefetch(tables[t], n, pulled[t].rows);
    }
}

const struct pulled_table *pulls_recall(const struct pulls *p, size_t table, size_t n, const uint64_t *keys)
{
    if (!n) return NULL;
    for (size_t i = 0; i < p->depth; i++) {
        const struct pulled_table *t = &p->ring[i].tables[table];
        if (t->n == n && !memcmp(t->keys, keys, n * sizeof *keys)) return t;
    }
    return NULL;
}
