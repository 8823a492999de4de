/* One run of mpirun, from its start until nothing of it is left. */
#ifndef MTPS_CLI_LAUNCH_ATTEMPT_H
#define MTPS_CLI_LAUNCH_ATTEMPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { OWNER_SIZE = 512 };

struct attempt {
    const char *hosts; /* "a:2,b:2" */
    size_t n_ranks;
    char **command;      /* the program and its arguments, NULL at the end */
    const char *run_dir; /* its status.json says how far the job is, and why it ended */
    double deadline_s;   /* cluster.deadline */

    /* Filled in. */
    enum status st;           /* ST_STOPPED when it was asked to stop and did */
    int code;                 /* of mpirun; 128 + a signal when that killed it */
    uint64_t step;            /* that training has come to; 0: it did not begin */
    uint64_t commit;          /* step of the newest checkpoint */
    uint64_t pretrain_commit; /* the same of the pretraining */
    bool trained;             /* training or pretraining has begun */
    double seconds;
    char message[600]; /* why it ended, from status.json or as far as its end tells */
    bool said;         /* the job has printed that itself */
    bool placed;       /* the run directory was its own */
    char owner[OWNER_SIZE]; /* who has the run directory, or had it last */
};

/* From now on SIGTERM, SIGINT, SIGHUP and SIGUSR2 stop the job after a checkpoint, and SIGUSR1
 * has it write one. A second SIGINT, two seconds after the first or later, ends it at once. */
void attempt_signals(void);
bool attempt_stopping(void);

/* ST_OK when mpirun has run, however it ended. A job that is over, while mpirun still waits for
 * a host that is gone, is not waited for. */
enum status attempt_run(struct attempt *a, struct error *err) MUST_USE;

/* Step of the newest checkpoint of a run directory; 0: there is none. */
uint64_t attempt_commit(const char *run_dir);

#endif
