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

/* Gives the folder to which --fresh last moved a run out of this directory. False if there is none. */
bool earlier_run_last(const char *run_dir, char out[PATH_MAX]);
/* If `path` is the run directory or lies in its run, gives the matching path in the last run that --fresh has moved
 * away and that has a model. One that was stopped in its first training has none. With `precedes_move`, the run that
 * is still in the directory counts as moved. False if there is no such path. */
bool earlier_run_find(const char *run_dir, const char *path, bool precedes_move, char out[PATH_MAX]);

/* Adds the hint of every refusal to resume, and returns st. `remedy` says how the run could go on. `run_dir` is
 * offered as the source of a hot start, and is NULL if that would load nothing. */
enum status earlier_run_hint(struct error *err, enum status st, const char *remedy, const char *run_dir);
/* Like earlier_run_hint(), where the hot start needs more options. Each of them follows a space. */
enum status earlier_run_hint_with(struct error *err, enum status st, const char *remedy, const char *run_dir,
                                  const char *options);
/* Rewords a hint of earlier_run_hint() for a command whose --fresh is a hot start again, or which refuses --run-dir.
 * Other hints stay. */
void earlier_run_fit_hint(struct error *err, bool is_hot_start, bool takes_run_dir);

#endif
