/* Builds batches (data/feature/batch.h) from the rows of a store.
 *
 * A batch consists of *parts* that need nothing from each other: one for each table, with its
 * keys and the indexes of its features, and a last one for everything else. Threads may build
 * different parts of a batch at the same time, each with a builder of its own. */
#ifndef MTPS_DATA_PREPARED_READ_BUILDER_H
#define MTPS_DATA_PREPARED_READ_BUILDER_H

#include "common/base/partition.h"
#include "data/feature/batch.h"
#include "data/prepared/read/store.h"

/* One thread's scratch memory for building batches of up to max_rows rows. */
struct builder;
enum status builder_create(const struct record *r, size_t max_rows, struct builder **out, struct error *err) MUST_USE;
void builder_destroy(struct builder *b);

static inline size_t builder_n_parts(const struct record *r)
{
    return r->schema->n_tables + 1;
}
/* Estimates from the data's statistics how long each part of a batch takes to build: one part for each embedding
 * table, and a last one for all else. The unit is arbitrary, and all costs are above 0. */
void builder_costs(const struct record *r, double *costs);

/* The memory of one batch. It grows with the lists that it gets. */
struct batch_buffer;
enum status batch_buffer_create(const struct record *r, size_t max_rows, struct batch_buffer **out,
                                struct error *err) MUST_USE;
void batch_buffer_destroy(struct batch_buffer *b);
/* Makes room in the buffer for the n negative items that the rows of a retrieval task share. */
enum status batch_buffer_add_pool(struct batch_buffer *b, size_t n, struct error *err) MUST_USE;
/* Returns the buffer's batch, which is complete once builder_build() has built all its parts. It stays valid until
 * the buffer is used again, also when the store of its rows changes. */
const struct batch *batch_buffer_batch(const struct batch_buffer *b);

/* The items that negatives are drawn from (data/prepared/items/item_rows.h). */
struct pool_source {
    const struct store *store; /* the items' features, with one stored row for each item of the catalogue */
    const bool *features;      /* [n_features] whether the items' rows in `store` have this feature */
    size_t id;                 /* the index, among the id features, of the feature that is the item's id */
    struct key_set keys;       /* the embedding keys of the items' ids */
    uint32_t *places;          /* the catalogue index of the item for each entry of `keys` */
    float *log_q, *trend;      /* for each item: log(expected draws per step), and its trend in popularity */
    float *log_count;          /* log(1 + positive rows) of each item; NULL without retrieve.popularity */
};

/* The catalogue index of the item with this key, or SET_NONE. */
static inline uint32_t pool_source_place(const struct pool_source *s, uint64_t key)
{
    uint32_t i = key_set_find(&s->keys, key);
    return i == SET_NONE ? SET_NONE : s->places[i];
}

struct batch_rows {
    const struct store *store;
    const uint32_t *order; /* [n] rows of the store; n is at most max_rows */
    size_t n;
    uint64_t step;
    /* [n_exchanged] The id features whose values are shuffled among the rows. Row i of the batch takes these
     * features from the stored row donor[i], and all others from its own. */
    const size_t *exchanged;
    size_t n_exchanged;
    const uint32_t *donor;
    const bool *only; /* [n_features] the only id features that get keys; NULL: all */
    /* Whether the batch is for training. A row then gets only a random sample of the ids in each history without
     * times. The sample depends on the seed, the step and the row's number. */
    bool trains;
    uint64_t seed;
    /* With batch_buffer_add_pool(): all items, and the catalogue indices of the step's negatives. They are borrowed
     * for as long as the batch is in use. */
    const struct pool_source *pool;
    const uint32_t *drawn;
};

enum status builder_build(struct builder *b, const struct batch_rows *rows, struct range parts, struct batch_buffer *to,
                          struct error *err) MUST_USE;

#endif
