/* A pipe from the ranks of `mtps train --workers` to the process that has started them.
 *
 * mpirun may hang, pass no signal on, or give an exit code of its own. So each rank says over this pipe that it has
 * begun and how it has ended. The pipe has no writer left when all ranks are gone, however they died. */
#ifndef MTPS_CLI_LAUNCH_RANK_WATCH_H
#define MTPS_CLI_LAUNCH_RANK_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "common/base/status.h"

struct rank_watch {
    int fd;
    pid_t *ranks; /* the ranks that have begun */
    size_t n, capacity;
    size_t n_done;  /* ranks that have told their exit code */
    bool has_ranks; /* some rank is alive, and not all are done */
    int code;       /* the highest exit code that a rank has told, or -1 */
};

/* Makes the pipe, and names it in the environment. */
enum status rank_watch_open(struct rank_watch *w, struct error *err) MUST_USE;
/* Reads what the ranks have said, without waiting. */
void rank_watch_poll(struct rank_watch *w);
/* Sends a signal to the ranks that are alive. */
void rank_watch_signal(const struct rank_watch *w, int number);
void rank_watch_close(struct rank_watch *w);

/* Tells the watching process that this rank has begun, and returns its id, or 0 if it cannot be reached. Call it
 * once the rank handles signals. */
pid_t rank_watch_join(void);
/* Tells the watching process the exit code that the rank's job has agreed on. It does nothing in a process that has
 * not joined. */
void rank_watch_leave(int code);

#endif
