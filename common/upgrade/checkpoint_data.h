/* The reader of checkpoints: the conversions that need the run's data, and so come once that is open. */
#ifndef MTPS_UPGRADE_CHECKPOINT_DATA_H
#define MTPS_UPGRADE_CHECKPOINT_DATA_H

#include "data/prepared/fit/carried.h"
#include "worker/session/session.h"

/* Gives the digest that releases up to 0.2.0 had for this data. For Parquet files, where that cannot be computed, it is
 * the checkpoint's if the number of rows agrees. */
enum status upgrade_data_digest(const struct session *s, struct ckpt *ckpt, bool has_valid_files,
                                char out[SESSION_DIGEST], struct error *err) MUST_USE;

/* Whether the stored shares of labelled rows may be too low. Up to release 0.11.0, the quiet nights of an event log cost
 * rows their labels. */
bool upgrade_may_have_gained_labels(const struct session *s, const struct ckpt *from);
/* Raises the stored shares of labelled rows that an earlier release has counted too low. All workers call it. A
 * task's loss is divided by its share of labelled rows, so a task with more labels than that would outweigh the
 * others. */
enum status upgrade_recount_labels(struct session *s, const struct fit_source *stored, struct error *err) MUST_USE;

/* A finished run whose checkpoint has no states of its counters. */
struct uncounted_run {
    struct ckpt *ckpt;
    struct settings *then;
    const bool *is_wanted;   /* [then->data.n_counters] the counters whose states are needed */
    struct carried *carried; /* receives the states of the counters */
};
/* Computes the counters' states anew from the run's training files. It only warns if these cannot be read. */
enum status upgrade_count_files(const struct uncounted_run *g, struct error *err) MUST_USE;

#endif
