/* Tells whether the files that a training has read are still the same. */
#ifndef MTPS_DATA_PREPARED_LEARNT_CHANGED_H
#define MTPS_DATA_PREPARED_LEARNT_CHANGED_H

#include "data/prepared/learnt/record.h"

/* A hash of the side tables whose columns the split reads, or 0 if there are none. Event logs and
 * dated tables are left out, because their new rows say nothing about older examples. */
uint64_t learnt_hash_sides(const struct schema *s, const struct learnt_split *split);

/* Counts the files of the model's own run whose beginning no file of the source has any longer. */
enum status learnt_count_lost(const struct learnt *l, const struct source_cfg *source,
                              size_t *out, struct error *err) MUST_USE;

#endif
