/* What the checkpoints in the folder of one run of `mtps retrain` say about it. */
#ifndef MTPS_CLI_RETRAIN_STORED_RUN_H
#define MTPS_CLI_RETRAIN_STORED_RUN_H

#include <stdbool.h>

#include "common/base/status.h"

/* Whether the run may have a checkpoint. False only if it is known to have none. */
bool stored_run_may_have_checkpoint(const char *run_dir);
/* Whether the run has an undamaged checkpoint. The training reports any other failure, which may be temporary. */
bool stored_run_is_whole(const char *run);
/* Whether checking the run's embedding rows can be left to the hot start that loads them, because the rest of its
 * checkpoint is undamaged. False for a run with erased ids or a catalogue: it may be exported again for a removal
 * (reissue.h), even by a retraining that has never loaded it. */
bool stored_run_leaves_only_rows_to_verify(const char *run);
bool stored_run_has_erased_ids(const char *run);
/* Gives ST_NOINPUT if the run's model may exist but cannot be read. It gives ST_OK for a model that is readable but
 * damaged, and for an intact one even if the run's other checkpoints cannot be read. */
enum status stored_run_check_readable(const char *run, struct error *err) MUST_USE;

#endif
