/* Tells from status.json and result.json whether a run has trained as far as it was asked to.
 * An export or a calibration of a run that has not is refused, and whoever else takes its model gets a
 * warning. */
#ifndef MTPS_STORE_UNFINISHED_RUN_H
#define MTPS_STORE_UNFINISHED_RUN_H

#include "common/store/ckpt/ckpt.h"

/* A run that stops with a checkpoint has UNFINISHED_RUN_STOPPED in the message of its status.json.
 * UNFINISHED_RUN_SIGNALLED ends that message unless --until was the cause. Nothing else tells the two causes apart. */
#define UNFINISHED_RUN_STOPPED "stopped at step"
#define UNFINISHED_RUN_SIGNALLED ", because of a signal"

/* Gives a clause such as "it has failed", which says why the run is short of its end. Gives NULL if
 * the run has finished, was stopped with --until, or has no status.json. `newest` is the step of its
 * newest checkpoint. */
const char *unfinished_run_cause(const char *run_dir, uint64_t newest);

/* Returns ST_NOINPUT for an unfinished run, unless the path names a checkpoint or a job that follows a log. The path
 * may be an address. */
enum status unfinished_run_refuse(const char *path, struct error *err) MUST_USE;

/* Warns of an unfinished run, once in a process. `folder` is the user's path `given`, or the local copy if that is
 * an address, and `c` is the checkpoint that ckpt_resolve() has chosen there. It says nothing if the path names one
 * checkpoint, or a job that follows a log. */
void unfinished_run_warn(const char *given, const char *folder, const struct ckpt *c,
                         void (*warn)(void *, const char *), void *arg);

/* Makes a folder with a copy of checkpoints count as an unfinished run. */
enum status unfinished_run_mark(const char *run_dir, struct error *err) MUST_USE;
/* Marks the folder `copy` as an unfinished run if the run at this path or address is one. */
enum status unfinished_run_pass_on(const char *path, const char *copy, struct error *err) MUST_USE;

#endif
