/* Tells from status.json and result.json whether a run has trained as far as it was asked to.
 * An export or a calibration of a run that has not is refused, and whoever else takes its model gets a
 * warning. */
#ifndef MTPS_STORE_UNFINISHED_RUN_H
#define MTPS_STORE_UNFINISHED_RUN_H

#include "common/store/ckpt/ckpt.h"

/* Phrases in the message of a run's status.json, which is the only record of why the run has stopped. The message
 * contains UNFINISHED_RUN_STOPPED if the run has stopped early with a checkpoint. It also ends with
 * UNFINISHED_RUN_SIGNALLED if a signal, rather than --until, was the cause. */
#define UNFINISHED_RUN_STOPPED "stopped at step"
#define UNFINISHED_RUN_SIGNALLED ", because of a signal"

/* Gives a clause such as "it has failed", which says why the run is short of its end. Gives NULL if
 * the run has finished, was stopped with --until, or has no status.json. `newest` is the step of its
 * newest checkpoint. */
const char *unfinished_run_cause(const char *run_dir, uint64_t newest);

/* Returns ST_NOINPUT for an unfinished run, unless the path names a checkpoint or a job that follows a log. The path
 * may be an address. */
enum status unfinished_run_refuse(const char *path, struct error *err) MUST_USE;

/* Warns, once in a process, if a model is taken from a run that has not finished its training. `given` is the user's
 * path or address, and `folder` is that path or the local copy of the address. `c` is the checkpoint that
 * ckpt_resolve() has chosen there. There is no warning if the user has named one checkpoint, or a followed job. */
void unfinished_run_warn(const char *given, const char *folder, const struct ckpt *c,
                         void (*warn)(void *, const char *), void *arg);

/* Makes a folder with a copy of checkpoints count as an unfinished run. */
enum status unfinished_run_mark(const char *run_dir, struct error *err) MUST_USE;
/* For checkpoints that were copied to the folder `copy` from the run at `path`, which may be an address: if that run
 * has not finished its training, marks the copy as unfinished too. */
enum status unfinished_run_pass_on(const char *path, const char *copy, struct error *err) MUST_USE;

#endif
