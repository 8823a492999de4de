/* Scores rows of a hot start with the checkpoint that it begins from. The new model at step 0 would not do, since it
 * may have untrained layers, or other features. Call both functions between job_make_model() and job_serve(), so that
 * the servers never hold both models. */
#ifndef MTPS_CLI_JOB_TRAINING_OLD_MODEL_H
#define MTPS_CLI_JOB_TRAINING_OLD_MODEL_H

#include "cli/job/job.h"
#include "worker/resume.h"

/* Collective. Evaluates the checkpoint `path` of a hot start on the new run's test rows, as `mtps eval` would; the
 * leader saves the metrics (worker/report/old_tasks.h). Only the leader's `path` counts, and NULL skips the evaluation.
 * It is no error if the old model cannot be loaded, or cannot read those rows. */
enum status old_model_measure(struct job *j, const char *path, struct error *err) MUST_USE;
/* Collective. Gives the workers the source's scores, if some task learns them (worker/eval/source_scores.h). A resumed
 * run takes them from its checkpoint, and can do without them if the leader's `is_finished` is set. */
enum status old_model_teach(struct job *j, const struct resume_spec *origin, bool is_finished,
                            struct error *err) MUST_USE;

#endif
