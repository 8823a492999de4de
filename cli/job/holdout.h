/* The folder of the first training of data.holdout, at the leader of a job that has locked the run
 * directory. Each function takes the run's own settings, which have `holdout`.
 *
 * The first training is a run like any other. Its result.json is the stored figures, and its
 * config.yaml says which settings they belong to. It keeps its checkpoints until the run has one
 * of its own, because only a checkpoint notices that the data have changed. Figures that are lost
 * or belong to other settings are measured again. */
#ifndef MTPS_CLI_JOB_HOLDOUT_H
#define MTPS_CLI_JOB_HOLDOUT_H

#include <jansson.h>

#include "common/config/settings.h"

/* Whether a first training has been started in this run directory. */
bool holdout_has_begun(const struct settings *s);

/* Gives the stored result (a new reference) if the run resumes and the result still holds.
 * Otherwise *result is NULL, and the folder is ready for the first training to start or resume. */
enum status holdout_find(const struct settings *s, bool run_resumes, json_t **result,
                         struct error *err) MUST_USE;

/* For a run that has a checkpoint of its own. Trouble is a warning. */
void holdout_drop_checkpoints(const struct settings *s);

#endif
