/* The checksums of learnt rows (slots.h) cover features, so they are *stale* once such a feature is removed, renamed
 * or redefined. The numbers of rows, labels and positive labels of a time span or file do not depend on features.
 * They recognise its rows in the run that makes the change, which then stores today's checksums for them.
 *
 * A file without times must also be in the list of learnt files. Not collective, and the same at every worker. */
#ifndef MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H
#define MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H

#include "data/prepared/learnt/tally.h"

/* After a feature has changed, replaces the recorded checksums of learnt rows, which can no longer match, by today's
 * from `t`. A task whose numbers of labels have changed keeps its old checksum, so that its labels count as changed. */
enum status stale_sums_replace(const struct tally *t, struct learnt_slots *record, struct error *err) MUST_USE;
/* Counts the rows of learnt files whose recorded checksums are stale because a feature has changed, as when the run
 * that changed it lacked those files. */
enum status stale_sums_count(const struct tally *t, uint64_t *out, struct error *err) MUST_USE;

#endif
