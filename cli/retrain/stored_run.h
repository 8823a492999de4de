/* What the checkpoints in the folder of one run of `mtps retrain` say about it. */
#ifndef MTPS_CLI_RETRAIN_STORED_RUN_H
#define MTPS_CLI_RETRAIN_STORED_RUN_H

#include <stdbool.h>

#include "common/base/status.h"

/* Whether the run may have a checkpoint. False only if it is known to have none. */
bool stored_run_may_have_checkpoint(const char *run_dir);
/* False if the run has no checkpoint, or only damaged ones. After any other failure, which may be temporary, it
 * returns true and leaves the error for the training to report. */
bool stored_run_is_whole(const char *run);
/* Whether the run's checkpoint is undamaged apart from its embedding rows, and those need no check now because a hot
 * start verifies them as it loads them. False for a run with erased ids or a catalogue. Such a run may be published
 * again without some ids or items (reissue.h), and then no hot start has verified its rows. */
bool stored_run_leaves_only_rows_to_verify(const char *run);
bool stored_run_has_erased_ids(const char *run);
/* Checks only whether the run's model can be read, and not whether it is damaged. Gives ST_NOINPUT if the model may
 * exist but cannot be read. If the model is intact, it does not matter whether the run's other checkpoints are
 * readable. */
enum status stored_run_check_readable(const char *run, struct error *err) MUST_USE;

#endif
