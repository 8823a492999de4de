/* What becomes of a run's state when it resumes with other settings (docs/spec/resume-rules.md has the table). */
#ifndef MTPS_WORKER_RESUME_CHANGES_H
#define MTPS_WORKER_RESUME_CHANGES_H

#include "worker/train_run.h"

/* Returns the step at which a resume from this checkpoint would end with the settings `s`. The checkpoint's state
 * must have been read. It is UINT64_MAX if only the end of the data stops the run, or if the checkpoint is from
 * before the first step. */
uint64_t resume_last_step(const struct settings *s, struct ckpt *ckpt);

/* Collective, before the first step of a resumed run whose data has an end. Logs the consequences of the changed
 * settings, and chooses the best checkpoint again if it is damaged or early stopping has changed. */
enum status resume_changes_apply(struct train_run *r, struct error *err) MUST_USE;

/* The name of the decision (in decisions.json) that lists how resumes have changed a run's learning rates. The run's
 * checkpoints store its text. */
#define RATE_CHANGES "train.rate_changes"

/* At the leader: records among the run's decisions how resumes have changed the learning rates. That includes the
 * earlier changes stored in the checkpoint, and this resume's change from the settings `then` to `now`. ST_MISMATCH
 * if the rates change but the run is finished, since no step is left to apply them to. */
enum status resume_changes_take_rates(const struct settings *then, const struct settings *now, struct ckpt *ckpt,
                                      bool is_finished, struct error *err) MUST_USE;
/* Whether the training in this directory has changed its learning rates in a resume. */
bool resume_changes_mixed_rates(const char *run_dir);

#endif
