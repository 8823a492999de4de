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

/* Both need the directory's lock. The first does nothing unless there is a checkpoint or a journal.
 * The second completes a move that was cut off, so that no job resumes from half a run. */
enum status earlier_run_move(const char *run_dir, struct error *err) MUST_USE;
enum status earlier_run_finish_move(const char *run_dir, struct error *err) MUST_USE;

/* If `path` is the run directory or a part of its run, gives the same place in the run that was
 * moved last. False if there is no such run. */
bool earlier_run_find(const char *run_dir, const char *path, char out[PATH_MAX]);

/* The hint of every refusal to resume. `remedy` says how the run could go on. Gives st back. */
enum status earlier_run_hint(struct error *err, enum status st, const char *remedy,
                             const char *run_dir);

#endif
