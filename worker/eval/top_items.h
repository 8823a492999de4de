/* Finds the best K of all items for many queries at once, by matrix products. Items at the same score are ordered by
 * their positions in the catalogue, and one whose score is NaN is never taken.
 *
 * The scan of `mtps serve` (common/math/scan) reads all items for each query, which is slower for many queries. */
#ifndef MTPS_WORKER_EVAL_TOP_ITEMS_H
#define MTPS_WORKER_EVAL_TOP_ITEMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

/* The items to search. The score of item i is <query, vectors[i]> + bias[i]. */
struct item_vectors {
    size_t n, width;
    const float *vectors, *bias;
    const float *packed; /* the transposed vectors after gemm_pack(), or NULL */
    size_t first;        /* item i has the position first + i in the catalogue */
};

enum { TOP_QUERIES = 96 };

struct scored_item {
    float score;
    uint32_t place;
};

struct top_list {
    struct scored_item *v; /* [k] */
    size_t n;
    uint64_t *excluded; /* a bit for each searched item, set if it must not enter this list */
};

static inline void top_list_exclude(struct top_list *l, uint32_t place)
{
    l->excluded[place / 64] |= UINT64_C(1) << place % 64;
}

static inline bool top_list_excludes(const struct top_list *l, uint32_t place)
{
    return l->excluded[place / 64] >> place % 64 & 1;
}

/* One thread's memory for finding the best k items of several queries. */
struct top_items {
    size_t k, n_words; /* items of a list; words of its `excluded` bits */
    struct top_list lists[TOP_QUERIES];
    float *scores;
    struct arena arena;
};
/* Allocates the lists for the best k of n_items. Close *out also after a failure. */
enum status top_items_open(size_t k, size_t n_items, struct top_items *out, struct error *err) MUST_USE;
void top_items_close(struct top_items *t);

/* Starts the list of best items for query q, which excludes no item yet. */
struct top_list *top_items_begin(struct top_items *t, size_t q);
/* Continues a begun list of best items from best[n], the result of searching earlier items of the catalogue. */
void top_list_resume(struct top_list *l, const struct scored_item *best, size_t n);
/* Finds the best items of n queries, at most TOP_QUERIES, and lists the best first. The caller has called
 * top_items_begin() for each query. */
void top_items_find(struct top_items *t, const struct item_vectors *items, const float *queries, size_t n);

#endif
