/* Fetches the embedding rows for a round of scoring, in which each thread has one block of examples.
 *
 * In a single process, each thread looks up its own. Otherwise the threads merge their keys, so that
 * one pull serves the whole round and has each key once. Each thread then copies its embedding rows
 * out of the replies. So a worker holds only one piece of a pull (client_pull.h) beside its blocks. */
#ifndef MTPS_WORKER_EVAL_BLOCK_ROWS_H
#define MTPS_WORKER_EVAL_BLOCK_ROWS_H

#include "data/feature/batch.h"
#include "worker/client/client.h"

/* The arguments of block_rows_create(). All pointers are borrowed. */
struct block_rows_spec {
    struct client *client;
    struct threads *threads;
    size_t n_tables;
    const size_t *dim;    /* [n_tables] */
    const size_t *source; /* [n_tables] or NULL; tables with equal numbers here always have the same keys */
    size_t cache_bytes;   /* memory for caching the rows pulled from servers (row_cache.h); may be 0 */
};

struct block_rows;
enum status block_rows_create(const struct block_rows_spec *spec, struct block_rows **out, struct error *err) MUST_USE;
void block_rows_destroy(struct block_rows *r);

/* A round of scoring fetches its embedding rows by the next three calls, and each stage must end before the next
 * begins. */

/* 1. Each thread that has a block of examples gives its keys in tables[n_tables], which stay borrowed until the
 * round of scoring ends. */
enum status block_rows_ask(struct block_rows *r, size_t thread, const struct batch_table *tables,
                           struct error *err) MUST_USE;
/* 2. Pulls the embedding rows that all threads have asked for. The thread that owns the thread pool calls this while
 * the pool is idle. */
enum status block_rows_pull(struct block_rows *r, struct error *err) MUST_USE;
/* The last of three calls, after block_rows_ask() and block_rows_pull(). Returns a thread's embedding rows, as
 * [n_tables] -> [keys, dim]. They are valid until that thread asks again. */
const float *const *block_rows_take(struct block_rows *r, size_t thread);

#endif
