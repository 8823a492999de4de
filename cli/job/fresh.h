/* `mtps train --fresh`: the old run leaves the run directory and the mirror. It happens once for a
 * command, so a job that `mtps launch` restarts or Slurm requeues resumes the new run. */
#ifndef MTPS_CLI_JOB_FRESH_H
#define MTPS_CLI_JOB_FRESH_H

#include "cli/job/job.h"

/* The caller has locked the run directory. j is NULL in `mtps launch`. */
enum status fresh_start(struct settings *s, struct job *j, struct error *err) MUST_USE;

/* Sets the hint of a training that was stopped, since a resume must leave these options out. */
void fresh_hint_resume(bool has_fresh, bool has_until, struct error *err);

#endif
