/* Tells, before any row is read, what an unchanged file can still give to a hot start. */
#ifndef MTPS_WORKER_COUNTERS_OLD_FILES_H
#define MTPS_WORKER_COUNTERS_OLD_FILES_H

#include "data/prepared/learnt/record.h"

/* Whether a hot start keeps all that the checkpoint has learnt. Only then may it skip rows. */
bool old_files_stay_learnt(const struct hot_start_cfg *h);

/* Returns where the task's targets come from, as the flags of census_origins(). The targets are what the checksums
 * of learnt rows cover: the label, `present`, the row's weight and the duration. With 0, the same bytes of a file
 * always give the same targets. */
unsigned old_files_target_origins(const struct data_cfg *data, const struct raw_columns *all, const struct task_cfg *t);

/* Leader. Tells whether the files that the checkpoint has learnt need not be read, as long as they are unchanged:
 * the run would skip all their rows in training, and would neither validate nor test with them. It assumes that the
 * user's settings are those of the checkpoint's run. */
enum status old_files_can_be_skipped(const struct settings *s, struct ckpt *hot, bool *out, struct error *err) MUST_USE;

/* *out is true if no counter reads a side table, which may have dropped the rows of old days. Only then does counting
 * the old files again give their old counts. */
enum status old_files_can_be_recounted(const struct data_cfg *data, bool *out, struct error *err) MUST_USE;

#endif
