/* Shuffles the rows that a lane has in memory at once: those of a shuffle window or of a pass.
 *
 * A *list* is a run of neighbouring rows with one value of data.group. If a task has a listwise loss, lists are
 * shuffled whole, and each keeps the order of its rows. A row without a group is a list of its own. A list that
 * crosses the end of a window, a pass or a block is cut there. */
#ifndef MTPS_DATA_PREPARED_STREAM_SHUFFLE_H
#define MTPS_DATA_PREPARED_STREAM_SHUFFLE_H

#include "common/base/rng.h"
#include "data/prepared/read/store.h"

/* Rows of a store, in the order in which they were read. */
struct shuffle_rows {
    const struct store *store;
    const uint32_t *indexes; /* [n] the rows to shuffle; NULL: the n rows from `first` on */
    size_t first, n;
};

/* Shuffles the rows: fills order[rows->n] with their indexes in the store. The permutation depends only on the
 * generator and on the rows' data.group, and not on where the store has the rows. */
enum status shuffle_order(const struct shuffle_rows *rows, const struct rng *r, uint32_t *order,
                          struct error *err) MUST_USE;

#endif
