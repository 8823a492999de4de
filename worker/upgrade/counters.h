/* Gives a hot start the states of counters that the checkpoints of earlier releases lack. */
#ifndef MTPS_WORKER_UPGRADE_COUNTERS_H
#define MTPS_WORKER_UPGRADE_COUNTERS_H

#include "data/prepared/fit/carried.h"

/* A finished run whose checkpoint has no states of its counters. */
struct uncounted_run {
    struct ckpt *ckpt;
    struct settings *then;
    const bool *is_wanted;   /* [then->data.n_counters] the counters whose states are needed */
    struct carried *carried; /* receives the states of the counters */
};
/* Rebuilds the counters' states, which an earlier release's checkpoint lacks, by reading the run's training files.
 * Unreadable files give only a warning. */
enum status upgrade_count_files(const struct uncounted_run *g, struct error *err) MUST_USE;

#endif
