/* A table that a hot start has loaded under evict.each_epoch has a second table beside it. That one
 * holds the copies from which each epoch restores the rows, and is no part of the model. */
#ifndef MTPS_COMMON_STORE_CKPT_CKPT_COPIES_H
#define MTPS_COMMON_STORE_CKPT_CKPT_COPIES_H

#include "common/store/ckpt/ckpt.h"

#define CKPT_COPIES "/epoch_start" /* the suffix of a table with the rows that each epoch restores */

/* For a table that holds the rows from which each epoch restarts another table, returns that other table's index.
 * Any other table gives its own index. */
size_t ckpt_original_table(const struct ckpt *c, size_t table);

static inline bool ckpt_holds_copies(const struct ckpt *c, size_t table)
{
    return ckpt_original_table(c, table) != table;
}

#endif
