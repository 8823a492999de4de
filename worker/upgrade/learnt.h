/* Resumes a hot start that an earlier release has begun, and whose checkpoint has no checksums of learnt rows. */
#ifndef MTPS_WORKER_UPGRADE_LEARNT_H
#define MTPS_WORKER_UPGRADE_LEARNT_H

#include "worker/learnt/comparison.h"

/* Whether the run is such a one, and skips learnt rows. */
bool upgrade_skips_without_sums(const struct row_comparison *c);
/* Leaves out the training rows that such a run has skipped so far. Collective. */
enum status upgrade_skip_learnt_rows(const struct row_comparison *c, struct error *err) MUST_USE;

#endif
