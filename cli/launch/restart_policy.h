/* What follows an attempt of a job: a function of how it ended and what it has left. */
#ifndef MTPS_CLI_LAUNCH_RESTART_POLICY_H
#define MTPS_CLI_LAUNCH_RESTART_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* The exit code of mtps that this code of mpirun stands for: a rank that died of a signal, a
 * lost host and mpirun's own failures are ST_PEER. */
enum status policy_status(int code);

struct policy {
    size_t retries;  /* attempts in a row that may end without progress */
    size_t failures; /* of these, so far */
    bool has_run;    /* some attempt has trained: the input was good */
    uint64_t step;   /* of the newest commit */
    double pause_s;  /* before the next attempt */
};

/* Takes in an attempt that ended with this status when the newest commit was that of `step`,
 * and had trained or not. True: start again, pause_s from now. Errors of input or
 * configuration end the job, unless it has run before: then the storage is to blame. */
bool policy_again(struct policy *p, enum status st, uint64_t step, bool trained);

#endif
