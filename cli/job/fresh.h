/* `mtps train --fresh`: the old run leaves the run directory and the mirror. It happens once for a
 * command, so a job that `mtps launch` restarts or Slurm requeues resumes the new run. */
#ifndef MTPS_CLI_JOB_FRESH_H
#define MTPS_CLI_JOB_FRESH_H

#include "cli/job/job.h"

/* Whether --fresh has yet to move the old run aside. `id` identifies one command of `mtps launch`, and is NULL for
 * other commands. It is written to RUN/.fresh when the run is moved, so that launch's restarts do not move the new
 * run too.
 *
 * All functions here are for the leader, which has locked the run directory. */
bool fresh_is_due(const struct settings *s, const char *id);
/* Sets *out if --fresh may have an old run to move aside: the run directory has one, or a mirror is configured. The
 * command is then first checked by a dry run (dry_run.h), so that a faulty command does not displace a good run. */
enum status fresh_displaces(const struct settings *s, bool *out, struct error *err) MUST_USE;
/* Checks the command of a followed job before --fresh displaces a run. It reads at most the first file of the log. */
enum status fresh_check_followed(struct job *j, const char *replay, struct error *err) MUST_USE;
enum status fresh_start(struct job *j, const char *id, struct error *err) MUST_USE;

/* Sets the hint on how to resume a stopped training, since the resume must leave out --fresh and --until. */
void fresh_hint_resume(bool has_fresh, bool has_until, struct error *err);

#endif
