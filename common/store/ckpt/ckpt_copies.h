/* Names the extra tables that a checkpoint has with evict.each_epoch. That setting resets an embedding table in
 * every epoch. After a hot start the table is reset to the loaded rows, so checkpoints keep a copy of those in a
 * second table, which is no part of the model. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_COPIES_H
#define MTPS_COMMON_STORE_CKPT_CKPT_COPIES_H

#include "common/store/ckpt/ckpt.h"

#define CKPT_COPIES "/epoch_start" /* ends the name of a table's copy from which each epoch restarts */

/* If `table` is the copy of a hot start's loaded rows (evict.each_epoch), returns the index of the model's table
 * that it belongs to. Otherwise returns `table`. */
size_t ckpt_original_table(const struct ckpt *c, size_t table);

static inline bool ckpt_holds_copies(const struct ckpt *c, size_t table)
{
    return ckpt_original_table(c, table) != table;
}

#endif
