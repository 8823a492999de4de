/* Warns while a thread is blocked and so cannot log anything itself, as in a call to an unreachable file server. A
 * second thread repeatedly writes "waited 30 s so far for WHAT" to stderr. */
#ifndef MTPS_BASE_LONG_WAIT_H
#define MTPS_BASE_LONG_WAIT_H

#include <stdatomic.h>

#include "common/base/background.h"

enum { LONG_WAIT_S = 30 }; /* seconds between two warnings about any wait */

/* A wait that is being watched. It starts as zeros, and stays at its address until long_wait_end(). Its fields are
 * private. */
struct long_wait {
    char what[400];
    atomic_uint ticks; /* the waiting time since the last long_wait_renew(), counted by the warning thread */
    struct background thread;
    pthread_mutex_t mutex; /* guards `what` and `ends` */
    pthread_cond_t wake;
    bool ends;
};

/* Starts the thread that warns of a wait for `what`. If no thread can be started, the wait stays silent. */
void long_wait_begin(struct long_wait *w, const char *what, ...) PRINTF_LIKE(2, 3);
/* Restarts the wait's timer, for a loop that shows that it still makes progress. Any thread may call it. */
void long_wait_renew(struct long_wait *w);
/* Restarts the wait's timer, and names another thing that is awaited. */
void long_wait_change(struct long_wait *w, const char *what, ...) PRINTF_LIKE(2, 3);
/* Stops the warnings. Does nothing unless the wait has begun. */
void long_wait_end(struct long_wait *w);

/* Starts or stops a watchdog for the whole process. It warns if a file system call (os/file_calls.h) hangs, or if
 * the process thrashes at its memory limit. Only the main thread may call this. */
void long_wait_watch_files(bool on);

#endif
