/* Finds the k items with the highest score <query, vector> + bias, by scanning all items.
 *
 * The result is exactly that of sorting all scores in f32, and so is the same on every processor. To be faster, a
 * scan reads an int8 copy of the vectors, a quarter of their bytes, and computes an upper bound of each score from
 * it. Only the few items whose bound is above the k-th best score so far are scored in f32.
 *
 * An index is read-only, so any number of threads may scan it, each with its own struct scan_work. */
#ifndef MTPS_MATH_SCAN_SCAN_H
#define MTPS_MATH_SCAN_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { SCAN_MAX_DIM = 1 << 16 };

/* The items to scan. The arrays are borrowed for as long as the index is used. An item is never found if its numbers
 * are too large for vec_is_moderate(). */
struct scan_items {
    size_t n, dim;        /* n < 2^32, and 1 <= dim <= SCAN_MAX_DIM */
    const float *vectors; /* [n, dim]; NULL if they are not in memory (scan_index_begin) */
    const float *biases;  /* [n] */
    /* Optionally, a separate array with the vectors of the first n_shared items. Their rows of `vectors` are then
     * not read. */
    const float *shared; /* [n_shared, dim] may be shared with another index */
    size_t n_shared;
};

static inline const float *scan_vector(const struct scan_items *items, size_t i)
{
    return (i < items->n_shared ? items->shared : items->vectors) + i * items->dim;
}
/* out[i] = vec_dot() of the query and the vector of item which[i]. */
void scan_dots(const struct scan_items *items, const float *query, const uint32_t *which, size_t n, float *out);

struct scan_index;
enum status scan_index_create(const struct scan_items *items, struct scan_index **out, struct error *err) MUST_USE;
/* Creates an index that takes the first items->n_shared items from `base`, and encodes only the rest. Those first
 * items have the same biases as in `base`. The new index borrows `base`, which comes from scan_index_create(), but
 * not its arrays. */
enum status scan_index_extend(const struct scan_index *base, const struct scan_items *items, struct scan_index **out,
                              struct error *err) MUST_USE;
/* Begins an index that is filled item by item, for items whose f32 vectors are not kept in memory. Its first items
 * come from the existing index `base`. If that is NULL, `sample` must have some typical items, on which the int8
 * quantisation is centred. The caller then calls scan_index_put() for each item from scan_index_first_own() on. */
enum status scan_index_begin(const struct scan_index *base, const struct scan_items *sample,
                             const struct scan_items *items, struct scan_index **out, struct error *err) MUST_USE;
size_t scan_index_first_own(const struct scan_index *index);
/* Encodes one item into an index from scan_index_begin(). Its bias must be set. Without a vector it is never found.
 * Several threads may put different items at once. */
void scan_index_put(struct scan_index *index, size_t item, const float *vector);
void scan_index_destroy(struct scan_index *index);

struct scan_hit {
    float score; /* vec_dot(query, vector) + bias */
    uint32_t item;
};

struct scan_query {
    const float *vector; /* [dim] the query; nothing is found unless it passes vec_is_moderate() */
    size_t k;
    /* Says whether an item may be found. It is only asked about items that might be among
     * the best. NULL accepts all. */
    bool (*accepts)(void *arg, uint32_t item);
    void *arg;
    const struct scan_kernel *kernel; /* for tests (scan_kernel.h); NULL: the fastest */
    /* Takes the place of scan_dots() if the items' f32 vectors are not in memory. */
    enum status (*dots)(void *source, const float *query, const uint32_t *which, size_t n, float *out,
                        struct error *err);
    void *source;
};

/* The result of a scan, and its memory. A zeroed struct is ready. */
struct scan_work {
    /* [n_hits] best first; of two items with one score, the earlier comes first. There are
     * fewer than k only if no further item is accepted. */
    struct scan_hit *hits;
    size_t n_hits;
    size_t n_rescored; /* items that were scored in f32 */
    /* The fields from here on are private to scan.c. */
    size_t max_hits;
    struct scan_hit *spare; /* scratch for sorting the hits */
    size_t max_spare;
    uint32_t *keys; /* scratch for selecting the best hits */
    size_t max_keys;
    float *bounds;
    size_t max_bounds;
    uint16_t *passed;
    size_t max_passed;
    int8_t *codes;
    size_t max_codes;
};
void scan_work_close(struct scan_work *w);

/* Finds the k best items for a query. It fails only for lack of memory, or if query->dots does. */
enum status scan_best(const struct scan_index *index, const struct scan_query *query, struct scan_work *w,
                      struct error *err) MUST_USE;
/* Returns all items by falling score, as scan_best() would without `accepts`. It is faster than that function if k
 * is more than a few percent of the items. Their f32 vectors must be in memory. */
enum status scan_all(const struct scan_index *index, const float *vector, struct scan_work *w,
                     struct error *err) MUST_USE;

#endif
