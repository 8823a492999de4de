/* Recognises learnt rows after a feature has been removed, renamed or redefined. Their recorded checksums (slots.h)
 * cover the features, so they are then *stale*. But the numbers of rows, labels and positive labels in a time span
 * or file stay the same. The run that makes the change recognises the rows by those, and stores new checksums for
 * them.
 *
 * A file without times must also be in the list of learnt files. Not collective, and the same at every worker. */
#ifndef MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H
#define MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H

#include "data/prepared/learnt/tally.h"

/* Replaces the recorded checksums of learnt rows by those of today's data in `t`, after a change of features has
 * made them useless. If a task's label counts have changed too, it keeps its old checksum, so that the mismatch
 * still shows the changed labels. */
enum status stale_sums_replace(const struct tally *t, struct learnt_slots *record, struct error *err) MUST_USE;
/* Counts the rows of learnt files whose recorded checksums are stale because a feature has changed, as when the run
 * that changed it lacked those files. */
enum status stale_sums_count(const struct tally *t, uint64_t *out, struct error *err) MUST_USE;

#endif
