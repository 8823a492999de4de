/* The embedding rows that a worker has pulled from tables that no longer change. Frequent
 * ids come in nearly every block of examples. Without the cache, looking them up again and
 * again makes a server slower than eight of its workers together.
 *
 * A pull through the cache has three steps:
 *
 *   row_cache_find   copies the embedding rows that the cache has, and lists the others
 *   a pull           fetches those into their places
 *   row_cache_keep   stores them
 *
 * Each key has one slot, and replaces the key that was there. Many threads may find at the same
 * time, and many may keep, but no thread may find while another keeps. */
#ifndef MTPS_WORKER_EVAL_ROW_CACHE_H
#define MTPS_WORKER_EVAL_ROW_CACHE_H

#include <string.h>

#include "common/base/status.h"
#include "common/net/wire.h"

struct row_cache;

/* Creates a cache whose slots take about `bytes` in all, with at least one for each width in dim[n_tables]. */
enum status row_cache_create(size_t n_tables, const size_t *dim, size_t bytes, struct row_cache **out,
                             struct error *err) MUST_USE;
void row_cache_destroy(struct row_cache *c);

/* The keys that the cache lacks, which must be pulled. The caller gives both arrays room for all keys that it asks
 * for. */
struct row_misses {
    size_t n;
    uint64_t *keys;   /* the keys that the cache lacks, in the order in which they were asked */
    uint32_t *places; /* each missed key's index among the asked keys */
};

/* row_cache_find() copies the cached embedding rows into rows[asked keys, dim], and lists the misses. Once those are
 * pulled into that array, row_cache_keep() stores them. */
void row_cache_find(const struct row_cache *c, size_t table, struct wire_keys asked, float *rows,
                    struct row_misses *misses);
void row_cache_keep(struct row_cache *c, size_t table, const struct row_misses *misses, const float *rows);

/* Copies an embedding row. For the single weights of a linear model, a call would cost more than the look-up. */
static inline void row_copy(float *to, const float *from, size_t dim)
{
    if (dim == 1)
        *to = *from;
    else
        memcpy(to, from, dim * sizeof *to);
}

/* Prefetches both ends of an embedding row, which often lie in two cache lines. */
ALWAYS_INLINE void row_prefetch(const float *row, size_t dim)
{
    PREFETCH(row);
    PREFETCH(row + dim - 1);
}

#endif
