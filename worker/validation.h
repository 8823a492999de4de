/* Evaluates the model of a training run, and keeps track of the best one. All workers
 * make these calls together. */
#ifndef MTPS_WORKER_VALIDATION_H
#define MTPS_WORKER_VALIDATION_H

#include "worker/train_run.h"

/* Evaluates the model on `data` into r->results. The leader reports the metrics under
 * `kind` and `step`. */
enum status validation_measure(struct train_run *r, struct dataset *data, const char *kind, uint64_t step,
                               struct error *err);

/* Records the test curve; call it after each step. At a few steps, it evaluates the model on the test rows, or else
 * on data.valid, and writes the metrics to metrics.jsonl as a line of the kind "curve", with the "seconds" that this
 * took. No decision of the run depends on it. */
enum status validation_trace(struct train_run *r, struct error *err) MUST_USE;

/* Evaluates the model on data.valid. *better says that the value which early stopping
 * watches is the best so far; r->state then records it. */
enum status validation_look(struct train_run *r, bool *better, struct error *err);

/* Loads the best checkpoint, if early stopping has chosen one from before the last step. *step gets the step of the
 * model that is the run's result. If nothing will be scored with that model, the checkpoint may be just verified
 * instead of loaded. */
enum status validation_load_best(struct train_run *r, uint64_t *step, struct error *err);

/* Verifies a resumed run's best checkpoint so far, before the first step. If it is damaged, the checkpoint that the
 * run resumes from takes its place. Otherwise later models would have to beat the metric of a model that is lost,
 * and none might be saved as the best. */
enum status validation_check_best(struct train_run *r, struct error *err) MUST_USE;

/* Chooses the best model again, before the first step of a run that resumes with another early stopping. The resumed
 * model and the checkpoint of `earlier_best` are evaluated, and r->state records the better one. The servers then
 * hold the resumed model again. */
enum status validation_rejudge(struct train_run *r, uint64_t earlier_best, struct error *err) MUST_USE;

/* Fits the calibration for a checkpoint of this step. *out is NULL except at the leader, and also
 * there if the configuration has none, the job follows a log, or it hurries to stop. */
enum status validation_calibrate(struct train_run *r, struct calibration **out, struct error *err) MUST_USE;
/* Gives the session the calibration of the checkpoint that is the run's result. */
enum status validation_load_calibration(struct train_run *r, struct error *err) MUST_USE;
/* For a run without data.eval, measures the effect of the calibration on data.valid. r->calibrated gets the metrics
 * without and with calibration, and r->results those with it. For a run with data.eval, validation_measure() does
 * the same on the test rows. */
enum status validation_compare(struct train_run *r, struct error *err) MUST_USE;

/* Leader, after validation_compare(). Gives the warnings about the metrics on data.valid, unless data.eval has given
 * its own. `step` is that of the run's result. */
void validation_warn(const struct train_run *r, uint64_t step);

#endif
