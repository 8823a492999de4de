/* Recognises the rows that a model has learnt after a feature has been removed, renamed or redefined. Normally
 * checksums identify them (slots.h), but those include the features' values, and so are then *stale*. The counts of
 * rows, labels and positive labels in each time span or file do not change. So the run that changes the feature
 * matches rows by these counts, and stores new checksums.
 *
 * A file without times is matched only if it is also in the list of learnt files. Not collective; every worker gets
 * the same result. */
#ifndef MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H
#define MTPS_DATA_PREPARED_LEARNT_STALE_SUMS_H

#include "data/prepared/learnt/tally.h"

/* After a change of features, replaces the checksums of learnt rows in `record` by those that today's data have in
 * `t`. A task whose label counts have changed too keeps its old checksum, so that the mismatch later reveals the
 * changed labels. *n_stale gets the number of rows whose checksums were stale. */
enum status stale_sums_replace(const struct tally *t, struct learnt_slots *record, uint64_t *n_stale,
                               struct error *err) MUST_USE;

#endif
