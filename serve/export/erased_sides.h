/* The rows of side tables that a bundle leaves out, because their key has an erased id. An undated row cannot be told
 * from the one that the id had before, so it stays out for good. A dated row counts again if it is later than the id's
 * old rows. */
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
/* Returns NaN if this key of a side table has no erased id, and else the time up to which its rows are left out. It
 * is a side_key_leaves (side_layers.h) whose argument is a struct erased_side. */
double erased_side_until(const void *erased_side, uint64_t key);

#endif
