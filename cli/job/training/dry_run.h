/* Makes the decisions (decide.h) of all trainings of a command, with its pretraining and data.holdout's first
 * training, but trains nothing. Both functions are collective, and the leader has locked the run directory. */
#ifndef MTPS_CLI_JOB_TRAINING_DRY_RUN_H
#define MTPS_CLI_JOB_TRAINING_DRY_RUN_H

#include "cli/job/job.h"
#include "cli/job/training_options.h"

/* `mtps train --dry-run`: prints the job's needs and its decisions. */
enum status dry_run_print(const struct training_options *a, struct job *j, struct error *err) MUST_USE;

/* Gives in advance the error that training would give, for a command that would first move aside or discard stored
 * work. It logs nothing, and leaves the job and its settings as they were. */
enum status dry_run_check(const struct training_options *a, struct job *j, struct error *err) MUST_USE;

#endif
