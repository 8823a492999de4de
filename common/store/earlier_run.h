/* The run that `mtps train --fresh` has moved out of a run directory.
 *
 * It goes to RUN.1, RUN.2 and so on, or to RUN/earlier.1 if no folder can be put beside RUN, as at
 * a mount point. Only what mtps has written moves, so the directory keeps its lock, its published
 * versions and the user's own files. RUN/earlier.txt names the new place, relative to RUN. */
#ifndef MTPS_STORE_EARLIER_RUN_H
#define MTPS_STORE_EARLIER_RUN_H

#include <limits.h>
#include <stdbool.h>

#include "common/base/status.h"

/* earlier_run_move() moves the run out of its directory, if it has a checkpoint or a journal.
 * earlier_run_finish_move() completes a move that was cut off, so that no job resumes from half a run. Both need the
 * directory's lock. */
enum status earlier_run_move(const char *run_dir, struct error *err) MUST_USE;
enum status earlier_run_finish_move(const char *run_dir, struct error *err) MUST_USE;

/* Finds whether a run directory has a checkpoint or a journal. */
enum status earlier_run_has_state(const char *run_dir, bool *found, struct error *err) MUST_USE;
/* Whether a run directory holds nothing but what a training writes, so no published versions or files of the user. */
bool earlier_run_is_alone(const char *run_dir);

/* Gives the folder to which --fresh last moved a run out of this directory. False if there is none. */
bool earlier_run_last(const char *run_dir, char out[PATH_MAX]);
/* Finds where --fresh has moved a path to. `path` is the run directory, or a part of the run in it such as its
 * checkpoints. `out` gets the same place in the most recently moved run that has a checkpoint; one that was stopped
 * in its first training has none. With `precedes_move`, --fresh has not acted yet, so the run still in the directory
 * is tried first. False if there is no such place. */
bool earlier_run_find(const char *run_dir, const char *path, bool precedes_move, char out[PATH_MAX]);

/* Adds the standard hint to an error that refuses to resume a run, and returns st. The hint offers `remedy`, which
 * says how the run could go on, or else --fresh. It also suggests a hot start from `run_dir`, which is NULL if that
 * would load nothing. */
enum status earlier_run_hint(struct error *err, enum status st, const char *remedy, const char *run_dir);
/* Like earlier_run_hint(), but appends `options` to the suggested hot start. Each option begins with a space. */
enum status earlier_run_hint_with(struct error *err, enum status st, const char *remedy, const char *run_dir,
                                  const char *options);
/* Adapts the advice about --fresh in a hint from earlier_run_hint() to the command. With `is_hot_start`, it says
 * that --fresh repeats the hot start, instead of training from scratch. Without `takes_run_dir`, it does not suggest
 * --run-dir. Other hints stay as they are. */
void earlier_run_fit_hint(struct error *err, bool is_hot_start, bool takes_run_dir);

#endif
