/* Manages the folder of data.holdout's *first training*, which leaves out the test rows to measure the model, before
 * the run itself learns all rows. The functions are for the leader, which has locked the run directory, and take the
 * whole run's settings.
 *
 * The first training is stored like any run. Its result.json has the test metrics, and its config.yaml says which
 * settings they belong to. It keeps its last and its best checkpoint, so that it can resume with other settings when
 * the run does, and give a later hot start a model that has not learnt the test rows. Lost metrics are measured
 * again. */
#ifndef MTPS_CLI_JOB_HOLDOUT_H
#define MTPS_CLI_JOB_HOLDOUT_H

#include <jansson.h>

#include "common/config/settings.h"
#include "worker/hot/hot_start.h"

/* Whether the first training of data.holdout has been started in this run directory. */
bool holdout_has_begun(const struct settings *s);
/* Whether the stored first training (data.holdout) has held out other rows than the settings do, and would thus be
 * discarded. */
bool holdout_has_other_rows(const struct settings *s);
/* Warns if the run has changed its batch after its first training has finished. */
void holdout_warn_of_shape(const struct settings *s);
/* Warns if the run has changed its learning rates after its first training has finished. */
void holdout_warn_of_rates(const struct settings *s);
/* With data.holdout, a run is preceded by a first training that leaves out the test rows. This sets *path (mem_free)
 * to the checkpoint from which that training would resume, or to NULL, and changes no file. It is for a run that has
 * no checkpoint itself, and will start from `hot`. */
enum status holdout_find_checkpoint(const struct settings *s, const struct hot_start *hot, char **path,
                                    struct error *err) MUST_USE;

/* Gives ST_MISMATCH if the run's checkpoint `resume` is past the last step of the present settings, so that no first
 * training (data.holdout) with them would describe its model. */
enum status holdout_check_resume(const struct settings *s, const char *resume, struct error *err) MUST_USE;

/* Gives the stored test metrics of data.holdout's first training (a new reference), if the run resumes from the
 * checkpoint `resume` and they still fit its settings. Otherwise *result is NULL, and the first training's folder is
 * prepared for that training to start or resume. `resume` is NULL for a new run. */
enum status holdout_find(const struct settings *s, const char *resume, json_t **result, struct error *err) MUST_USE;

/* Discards a first training that began from another model than `hot`, for a run without a checkpoint. Both trainings
 * must start alike, but hot_start.from may name a run that has trained on meanwhile. */
enum status holdout_drop_if_stale(const struct settings *s, const struct hot_start *hot, struct error *err) MUST_USE;
/* For a resumed run that needs a new first training (data.holdout): replaces `hot` with the checkpoint from which
 * the run itself began, or warns that it is gone. */
enum status holdout_start_like_run(const char *run_dir, struct hot_start *hot, struct error *err) MUST_USE;

/* Gives up the preliminary training of data.holdout, because too few rows remain once the test rows are held out. It
 * warns that the run will have no test metrics, and removes that training's folder. */
enum status holdout_skip(const struct settings *s, struct error *err) MUST_USE;

/* Deletes the checkpoints that a finished first training need not keep. Trouble is a warning. */
void holdout_trim_checkpoints(const struct settings *s, const json_t *result);
/* Deletes all checkpoints of the first training, for an erasure. */
enum status holdout_drop_checkpoints(const char *run_dir, struct error *err) MUST_USE;

/* With data.holdout, a run is preceded by a first training that leaves out the test rows. Given the run's resulting
 * checkpoint, this returns the path of that first training's checkpoint (mem_free), without checking it for damage.
 * Returns NULL for any other checkpoint. */
char *holdout_counterpart(const char *checkpoint);
/* A key in the result.json of data.holdout's first training. `mtps calibrate` writes calibrated copies of a run and
 * of its first training, and adds this key to the latter. Its value is the SHA-256 of the checkpoint in the run's
 * copy, which shows that the two copies belong together. */
#define HOLDOUT_STANDS_FOR "stands_for"

#endif
