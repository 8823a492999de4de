/* Tells, before any row is read, whether a hot start has a use for the files that its checkpoint has learnt. */
#ifndef MTPS_WORKER_COUNTERS_LEARNT_WHOLE_H
#define MTPS_WORKER_COUNTERS_LEARNT_WHOLE_H

#include "data/prepared/learnt/record.h"

/* Leader. The run has the user's settings of the checkpoint's. *out is true if it would skip every row of those
 * files as long as they are unchanged, and would neither validate nor test with them. */
enum status learnt_whole_stays(const struct settings *s, struct ckpt *hot, bool *out,
                               struct error *err) MUST_USE;

/* *out is true if no counter reads a side table, which may have dropped the rows of old days. Only then does counting
 * the old files again give their old counts. */
enum status learnt_whole_counts_stay(const struct data_cfg *data, bool *out,
                                     struct error *err) MUST_USE;

#endif
