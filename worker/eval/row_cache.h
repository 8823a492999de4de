/* The embedding rows that a worker has pulled from tables that no longer change. Frequent
 * ids come in nearly every block of examples. Without the cache, looking them up again and
 * again makes a server slower than eight of its workers together.
 *
 * A pull through the cache has three steps:
 *
 *   row_cache_find   copies the embedding rows that the cache has, and lists the others
 *   client_pull      fetches those into the list
 *   row_cache_fill   copies them to their places, and keeps them
 *
 * Each key has one slot, and replaces the key that was there. One thread owns a cache. */
#ifndef MTPS_WORKER_EVAL_ROW_CACHE_H
#define MTPS_WORKER_EVAL_ROW_CACHE_H

#include "common/base/status.h"
#include "common/net/wire.h"

struct row_cache;

/* The slots take about `bytes` in all, and there is at least one for each width in
 * dim[n_tables]. */
enum status row_cache_create(size_t n_tables, const size_t *dim, size_t bytes,
                             struct row_cache **out, struct error *err) MUST_USE;
void row_cache_destroy(struct row_cache *c);

/* What must be pulled. It belongs to the cache, and is valid until the next find. */
struct row_misses {
    const struct wire_keys *keys; /* [n_tables], in the order in which they were asked */
    float *const *rows;           /* [n_tables] -> [keys, dim], for the caller to fill */
};

/* keys[n_tables] and rows[n_tables] are those of client_pull(). */
enum status row_cache_find(struct row_cache *c, const struct wire_keys *keys,
                           float *const *rows, struct row_misses *misses,
                           struct error *err) MUST_USE;
/* Completes the `rows` of the last find. */
void row_cache_fill(struct row_cache *c, float *const *rows);

#endif
