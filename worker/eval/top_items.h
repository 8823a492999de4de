/* Finds the best K of all items for many queries at once, by matrix products. Items at the same
 * score are ordered by their places, and one whose score is NaN is never taken. */
#ifndef MTPS_WORKER_EVAL_TOP_ITEMS_H
#define MTPS_WORKER_EVAL_TOP_ITEMS_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

/* The score of item i is <query, vectors[i]> + bias[i]. */
struct item_vectors {
    size_t n, width;
    const float *vectors, *bias;
    const float *packed; /* the transposed vectors after gemm_pack(), or NULL */
};

enum { TOP_QUERIES = 96 };

struct scored_item {
    float score;
    uint32_t place;
};

struct top_list {
    struct scored_item *v; /* [k] */
    size_t n;
    uint32_t *excluded; /* [most_excluded] places, in any order */
    size_t n_excluded;
};

/* One thread's memory. */
struct top_items {
    size_t k;
    struct top_list lists[TOP_QUERIES];
    float *scores;
    struct arena arena;
};
/* Close it also after a failure. */
enum status top_items_open(size_t k, size_t most_excluded, struct top_items *out,
                           struct error *err) MUST_USE;
void top_items_close(struct top_items *t);

/* Fills the lists of n queries, at most TOP_QUERIES, the best item first. The caller has set what
 * each list excludes. */
void top_items_find(struct top_items *t, const struct item_vectors *items,
                    const float *queries, size_t n);

#endif
