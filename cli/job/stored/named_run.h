/* `mtps train RUN` goes on with the run in that folder, from the config.yaml that it has stored there. */
#ifndef MTPS_CLI_JOB_STORED_NAMED_RUN_H
#define MTPS_CLI_JOB_STORED_NAMED_RUN_H

#include "cli/job/stored/key_changes.h"
#include "cli/job/training_options.h"

/* The path of the folder's config.yaml. NULL unless it is a run directory, or if the arena has failed. */
const char *named_run_config(struct arena *arena, const char *folder);
/* The run directory that a checkpoint's folder lies in, or NULL. */
const char *named_run_of_checkpoint(struct arena *arena, const char *checkpoint);
/* Returns the run directory of a hot start's source if that is a checkpoint inside one, and otherwise the source
 * itself. */
const char *named_run_of_source(struct arena *arena, const char *source);
/* Whether the run belongs to `mtps compare`. */
bool named_run_is_trial(const char *folder);

struct named_run {
    const char *folder;
    const struct training_options *options;
    struct arena *arena; /* owns everything that is derived from the run */
    bool tells;          /* whether to log warnings */
};

/* Prepares `mtps train RUN`: makes `args` load the run's stored config.yaml, which the command line's keys then
 * override. *home gets the working directory to train in, or NULL for the current one. It refuses a command that
 * would train or overwrite anything other than this run. */
enum status named_run_open(const struct named_run *run, struct common_args *args, const char **home,
                           struct error *err) MUST_USE;

#endif
