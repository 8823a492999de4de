/* A job whose ranks all run on this host, for `mtps train --workers`. */
#ifndef MTPS_CLI_LAUNCH_LOCAL_JOB_H
#define MTPS_CLI_LAUNCH_LOCAL_JOB_H

#include "cli/launch/mpirun.h"

/* Runs `command` once on so many ranks, and passes signals on to them. No other host takes part, even inside a
 * scheduler's allocation. With ST_OK, the ranks have said why they ended, and *code is their exit code.
 * ST_PEER if a rank was killed, or ST_STOPPED if that happened after a request to stop. */
enum status local_job_run(const struct mpirun *mpirun, size_t n_ranks, char **command, int *code,
                          struct error *err) MUST_USE;

#endif
