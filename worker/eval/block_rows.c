/* Fetches the embedding rows for the examples that several threads are about to score. The threads' keys are merged
 * into one pull, by the code that merges the lanes of a training step (worker/step/lanes.h). */
#include "worker/eval/block_rows.h"

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "worker/client/client_pull.h"
#include "worker/eval/row_cache.h"
#include "worker/step/lanes.h"

static const char WHAT[] = "the embedding rows of a block";

struct table_room {
    struct row_misses misses; /* the keys that the cache lacks; only with a cache */
    size_t max_floats, max_keys, max_places;
};

/* One thread's keys and embedding rows, for its block of examples. */
struct block {
    float **rows;               /* [n_tables] -> [keys, dim] */
    struct table_room *rooms;   /* [n_tables] each table's buffer sizes and cache misses */
    struct batch_table *wanted; /* [n_tables] the keys to pull; none outside a round */
    struct batch lane;          /* wraps `wanted` as a batch, so that training's code can merge the keys */
};

struct block_rows {
    struct block_rows_spec spec;
    size_t n_blocks;
    struct block *blocks;
    struct row_cache *cache;    /* or NULL */
    struct lanes *merged;       /* the threads' keys merged into one pull; NULL before the first pull */
    const struct batch **lanes; /* [n_blocks] each thread's keys as a batch, for merging */
    size_t *max_keys;           /* [n_tables] how many keys of each thread `merged` has room for */
    size_t *no_gradients;       /* [n_tables] gradient widths, all 0 */
    struct pulled_piece piece;  /* the piece of the pull that is being copied */
    struct arena arena;
};

/* ---- making ---- */

static enum status make(struct block_rows *r, struct error *err)
{
    const struct block_rows_spec *spec = &r->spec;
    const size_t n = threads_size(spec->threads);
    ARENA_ARRAY(&r->arena, r->blocks, n);
    ARENA_ARRAY(&r->arena, r->lanes, n);
    ARENA_ARRAY(&r->arena, r->max_keys, spec->n_tables);
    ARENA_ARRAY(&r->arena, r->no_gradients, spec->n_tables);
    TRY(arena_status(&r->arena, WHAT, err));
    for (; r->n_blocks < n; r->n_blocks++) {
        struct block *b = &r->blocks[r->n_blocks];
        ARENA_ARRAY(&r->arena, b->rows, spec->n_tables);
        ARENA_ARRAY(&r->arena, b->rooms, spec->n_tables);
        b->lane.tables = ARENA_ARRAY(&r->arena, b->wanted, spec->n_tables);
        TRY(arena_status(&r->arena, WHAT, err));
        r->lanes[r->n_blocks] = &b->lane;
    }
    if (!spec->cache_bytes || client_is_local(spec->client)) return ST_OK;
    return row_cache_create(spec->n_tables, spec->dim, spec->cache_bytes, &r->cache, err);
}

enum status block_rows_create(const struct block_rows_spec *spec, struct block_rows **out, struct error *err)
{
    struct block_rows *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, WHAT, sizeof *r);
    r->spec = *spec;
    enum status st = make(r, err);
    if (st == ST_OK)
        *out = r;
    else
        block_rows_destroy(r);
    return st;
}

void block_rows_destroy(struct block_rows *r)
{
    if (!r) return;
    for (size_t i = 0; i < r->n_blocks; i++)
        for (size_t t = 0; t < r->spec.n_tables; t++) {
            mem_free(r->blocks[i].rows[t]);
            mem_free(r->blocks[i].rooms[t].misses.keys);
            mem_free(r->blocks[i].rooms[t].misses.places);
        }
    lanes_destroy(r->merged);
    row_cache_destroy(r->cache);
    arena_close(&r->arena);
    mem_free(r);
}

/* ---- a round ---- */

static enum status ask_table(const struct block_rows *r, struct block *b, size_t t, struct wire_keys keys,
                             struct error *err)
{
    struct table_room *room = &b->rooms[t];
    TRY(ARRAY_NEED(b->rows[t], room->max_floats, keys.n * r->spec.dim[t] + 1, WHAT, err));
    if (client_is_local(r->spec.client)) {
        client_pull_local(r->spec.client, t, &keys, b->rows[t]);
        return ST_OK;
    }
    if (r->cache) {
        TRY(ARRAY_NEED(room->misses.keys, room->max_keys, keys.n + 1, WHAT, err));
        TRY(ARRAY_NEED(room->misses.places, room->max_places, keys.n + 1, WHAT, err));
        row_cache_find(r->cache, t, keys, b->rows[t], &room->misses);
        keys = (struct wire_keys){room->misses.n, room->misses.keys};
    }
    b->wanted[t] = (struct batch_table){.n = keys.n, .keys = keys.keys};
    return ST_OK;
}

enum status block_rows_ask(struct block_rows *r, size_t thread, const struct batch_table *tables, struct error *err)
{
    for (size_t t = 0; t < r->spec.n_tables; t++)
        TRY(ask_table(r, &r->blocks[thread], t, (struct wire_keys){tables[t].n, tables[t].keys}, err));
    return ST_OK;
}

/* Makes room to merge the blocks' keys. The room grows with the blocks, because most lists are far shorter than
 * their limit. */
static enum status make_room_to_merge(struct block_rows *r, struct error *err)
{
    bool fits = r->merged != NULL;
    for (const struct block *b = r->blocks; b < r->blocks + r->n_blocks; b++)
        for (size_t t = 0; t < r->spec.n_tables; t++) {
            if (b->wanted[t].n <= r->max_keys[t]) continue;
            r->max_keys[t] = b->wanted[t].n * 3 / 2;
            fits = false;
        }
    if (fits) return ST_OK;
    lanes_destroy(r->merged);
    r->merged = NULL;
    const struct lanes_spec spec = {.n_lanes = r->n_blocks,
                                    .end = r->n_blocks,
                                    .n_tables = r->spec.n_tables,
                                    .dim = r->no_gradients,
                                    .max_keys = r->max_keys,
                                    .n_slots = 1,
                                    .threads = r->spec.threads,
                                    /* Tables that are looked up by the same ids usually share one list of keys. With
                                     * a cache they cannot, because each has its own cache misses. */
                                    .source = r->cache ? NULL : r->spec.source};
    return lanes_create(&spec, &r->merged, err);
}

/* Returns how many of a thread's n keys have an index below `limit` in the merged pull. */
static size_t count_before(const uint32_t *in_pull, size_t n, size_t limit)
{
    if (!in_pull) return limit;
    size_t low = 0;
    while (low < n) {
        const size_t middle = low + (n - low) / 2;
        if (in_pull[middle] < limit)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

static void copy_run(const struct block_rows *r, size_t thread, size_t table, struct pulled_run run)
{
    enum { AHEAD = 16 };
    const struct block *b = &r->blocks[thread];
    const size_t dim = r->spec.dim[table], n = b->wanted[table].n;
    /* Each wanted key's index in the merged pull. NULL means that key i has index i. */
    const uint32_t *in_pull = lanes_place(r->merged, 0, thread)[table];
    const uint32_t *in_block = b->rooms[table].misses.places;
    const size_t first = count_before(in_pull, n, run.keys.first);
    const size_t end = count_before(in_pull, n, run.keys.end);
    float *rows = b->rows[table];
    if (first < end && !in_pull && !in_block) {
        memcpy(rows + first * dim, run.rows, (end - first) * dim * sizeof *rows);
        return;
    }
    for (size_t i = first; i < end; i++) {
        if (in_pull && i + AHEAD < end) row_prefetch(run.rows + (in_pull[i + AHEAD] - run.keys.first) * dim, dim);
        row_copy(rows + (in_block ? in_block[i] : i) * dim,
                 run.rows + ((in_pull ? in_pull[i] : i) - run.keys.first) * dim, dim);
    }
}

static void copy_own_rows(void *block_rows, size_t thread)
{
    const struct block_rows *r = block_rows;
    for (size_t t = 0; t < r->spec.n_tables; t++)
        for (size_t i = 0; i < r->piece.n_servers; i++) copy_run(r, thread, t, r->piece.runs[i * r->spec.n_tables + t]);
}

static void take_piece(void *block_rows, struct pulled_piece piece)
{
    struct block_rows *r = block_rows;
    r->piece = piece;
    threads_run(r->spec.threads, "copy rows", copy_own_rows, r);
}

enum status block_rows_pull(struct block_rows *r, struct error *err)
{
    if (client_is_local(r->spec.client)) return ST_OK;
    TRY(make_room_to_merge(r, err));
    lanes_set(r->merged, 0, r->lanes);
    return client_pull_pieces(r->spec.client, lanes_pull(r->merged, 0), take_piece, r, err);
}

const float *const *block_rows_take(struct block_rows *r, size_t thread)
{
    const struct block *b = &r->blocks[thread];
    for (size_t t = 0; t < r->spec.n_tables; t++) {
        if (r->cache) row_cache_keep(r->cache, t, &b->rooms[t].misses, b->rows[t]);
        b->wanted[t].n = 0;
    }
    return (const float *const *)b->rows;
}
