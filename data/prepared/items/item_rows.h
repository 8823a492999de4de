/* The items of a catalogue as rows in memory, from which batches are built: the negatives of a
 * step, and all items for evaluation. Row i of the store is the item at place i. Only the features
 * of the item's side have values.
 *
 * They are a copy, which is made again when the catalogue has changed. Any thread may read them. */
#ifndef MTPS_DATA_PREPARED_ITEMS_ITEM_ROWS_H
#define MTPS_DATA_PREPARED_ITEMS_ITEM_ROWS_H

#include "data/prepared/read/builder.h"
#include "data/prepared/retrieval/catalogue.h"

struct item_rows {
    struct record record;
    struct store *store;
    struct pool_source pool;
    /* The catalogue indices of the items that can be drawn as negatives. These are the items that have a training
     * row. Any other item would only ever be a negative, so its score would fall, and it would never be shown and
     * get a row. If the item tower reads only the id, all items can be drawn, since the vector of an untrained item
     * is then just noise. */
    uint32_t *drawable;
    size_t n_drawable;
    double *cumulative; /* [n_drawable] the running sum of the drawable items' weights */
    /* The number of the catalogue's values that their feature cannot parse, which count as missing, and what is
     * wrong with the first. */
    size_t n_bad_cells;
    struct error first_bad;
    struct arena arena;
};

/* Converts a catalogue's items into feature rows in memory. The schema, the statistics in `fit` and
 * item_side[n_features] are borrowed. */
enum status item_rows_create(const struct catalogue *c, const struct schema *s, const struct fit *fit,
                             const bool *item_side, struct item_rows **out, struct error *err) MUST_USE;
void item_rows_destroy(struct item_rows *r);

/* The number of negatives in each step. It is 0 if no item can be one. */
size_t item_rows_pool_size(const struct item_rows *r);
/* Draws a step's negative items, and writes their indices in the catalogue in ascending order. An item's probability
 * is in proportion to (count + 1) ^ retrieve.sampling. */
void item_rows_draw(const struct item_rows *r, uint64_t seed, uint64_t step, uint32_t *drawn);

#endif
