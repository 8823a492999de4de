/* Checks whether a finished run's inputs have changed, before its stored result is returned
 * (docs/spec/resume-rules.md). Each kind of input is checked in its own way:
 *
 *   prepared training files, validation files,   The checkpoint's digest has their contents, so the caller has
 *   side tables, event logs and vectors          already refused a change (own_files.h).
 *   test files                                   They are scored again.
 *   files of data.one_pass or of a pretraining   Those with a new time are compared with their recorded samples.
 *   the source of a hot start                    Its manifest is compared (worker/hot/plan/hot_source.h).
 *
 * A change in the last two kinds gives a warning. An input that cannot be read gives none, because the run no longer
 * needs it. Only the leader calls these functions. */
#ifndef MTPS_CLI_JOB_STALE_INPUTS_H
#define MTPS_CLI_JOB_STALE_INPUTS_H

#include <stdbool.h>

struct run_files;

struct stale_check {
    const char *advice; /* the warning's advice on how to train again; NULL turns the check off */
    const char *source; /* the hot_start.from that the user has named, or NULL */
};

/* Warns of each input of a finished run that has changed since its training, and returns whether one has. */
bool stale_inputs_warn(const struct run_files *run, struct stale_check check);

struct settings;
/* Warns of each input of the finished run in s->run_dir that has changed since its training, and returns whether one
 * has. The caller has already compared the digest of the training data. */
bool stale_inputs_warn_of_run(const struct settings *s, struct stale_check check);

#endif
