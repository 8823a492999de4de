/* Decides whether a job is restarted after an attempt, and after what delay. */
#ifndef MTPS_CLI_LAUNCH_RESTART_POLICY_H
#define MTPS_CLI_LAUNCH_RESTART_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* The status that an exit code of mpirun stands for. A rank killed by a signal, a lost host
 * and mpirun's own failures are all ST_PEER. */
enum status restart_policy_status(int code);

struct restart_policy {
    size_t retries;  /* the limit of consecutive restarts without a new checkpoint */
    size_t failures; /* failed attempts since the last new checkpoint */
    bool has_run;    /* some attempt has trained, so the input was valid */
    uint64_t step;   /* the step of the newest checkpoint */
    double pause_s;  /* the delay before the next attempt */
};

/* Records that an attempt to run the job ended with `st`, when the newest checkpoint was at `step`. Returns true if
 * the job should restart after p->pause_s. A missing input or an unwritable output leads to a restart only if some
 * attempt has `trained`, since the paths are then right and the storage is probably just unavailable. */
bool restart_policy_retry(struct restart_policy *p, enum status st, uint64_t step, bool trained);

#endif
