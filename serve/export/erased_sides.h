/* Leaves the rows of erased ids out of a bundle's side tables. In a table without times, a new row of the id cannot
 * be told from its old one, so the id stays out for good. In a table with times, rows that are later than the erased
 * ones are included. */
#ifndef MTPS_SERVE_EXPORT_ERASED_SIDES_H
#define MTPS_SERVE_EXPORT_ERASED_SIDES_H

#include "common/config/settings.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/feature/values/side_table.h"

struct erased_side {
    const struct erased_ids *ids;
    const struct values_cfg *values;
    const struct join_cfg *cfg;
    const struct side_table *files; /* the table as read from its files; needed only for keys of several columns */
};
/* Tells which rows with this key of a side table an export must leave out. If the key contains an id that `mtps
 * forget` has erased, it returns the time up to which the rows are left out, and otherwise NaN. It is a callback of
 * the type side_key_leaves (side_layers.h), and its first argument is a struct erased_side. */
double erased_side_until(const void *erased_side, uint64_t key);

#endif
