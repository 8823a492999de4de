/* Evaluates the checkpoint that a hot start begins from on the new run's test rows, as `mtps eval` would. Evaluating
 * the new model at step 0 would not do, since it may have untrained layers, or other features. */
#ifndef MTPS_CLI_JOB_TRAINING_OLD_MODEL_H
#define MTPS_CLI_JOB_TRAINING_OLD_MODEL_H

#include "cli/job/job.h"

/* Collective. Evaluates the checkpoint `path` of a hot start on the new run's test rows; the leader saves the
 * metrics (worker/report/old_tasks.h). Call it between job_make_model() and job_serve(), so that the servers never
 * hold both models. Only the leader's `path` counts, and NULL skips the evaluation. It is no error if the old model
 * cannot be loaded, or cannot read those rows. */
enum status old_model_measure(struct job *j, const char *path, struct error *err) MUST_USE;

#endif
