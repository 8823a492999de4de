/* Measures the checkpoint of a hot start on the new run's test rows, as `mtps eval` would. The run's
 * own step 0 cannot stand for it: that may have untrained layers, or other features. */
#ifndef MTPS_CLI_JOB_TRAINING_OLD_MODEL_H
#define MTPS_CLI_JOB_TRAINING_OLD_MODEL_H

#include "cli/job/job.h"

/* Measures the old model, between job_make_model() and job_serve(), so the servers never hold both models.
 * Collective. The leader saves the figures (worker/report/old_tasks.h). `path` is the leader's checkpoint, or NULL
 * to measure nothing. It is no error if the old model cannot be loaded, or cannot read those rows. */
enum status old_model_measure(struct job *j, const char *path, struct error *err) MUST_USE;

#endif
