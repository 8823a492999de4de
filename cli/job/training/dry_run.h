/* Makes the decisions (decide.h) of all trainings of a command, with its pretraining and data.holdout's first
 * training, but trains nothing. Both functions are collective, and the leader has locked the run directory. */
#ifndef MTPS_CLI_JOB_TRAINING_DRY_RUN_H
#define MTPS_CLI_JOB_TRAINING_DRY_RUN_H

#include "cli/job/job.h"
#include "cli/job/training_options.h"

/* `mtps train --dry-run`: prints the job's needs and its decisions. */
enum status dry_run_print(const struct training_options *a, struct job *j, struct error *err) MUST_USE;

/* Checks without training whether the training could start, and returns the error that it would give. A command
 * calls it before it moves aside or deletes the results of an earlier run. It logs nothing, and leaves the job and
 * its settings as they were. */
enum status dry_run_check(const struct training_options *a, struct job *j, struct error *err) MUST_USE;

#endif
