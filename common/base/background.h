/* Starts and joins every thread of mtps but a process's first one.
 *
 * A background thread blocks all signals that can be sent to the process, from its first
 * instruction on. So a signal always reaches the thread that waits for it, and never
 * interrupts a system call elsewhere. Only the signals of a crash stay open.
 *
 * One thread at a time owns a struct background. The struct starts as zeros, stays at its
 * address while it runs, and may be started again after it was joined. */
#ifndef MTPS_BASE_BACKGROUND_H
#define MTPS_BASE_BACKGROUND_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct background {
    size_t stack_bytes; /* may be set before the start; 0: the system's default */
    bool running;       /* the thread was started and not yet joined, even if it has ended */
    /* The fields from here on are private to background.c. */
    pthread_t id;
    const char *name;
    void *(*run)(void *arg);
    void *arg;
    sigset_t outer_mask;
};

/* Calls run(arg) on a new thread, and ignores what it returns. `name` is a string constant
 * of at most 15 bytes, which top and debuggers show. `what` completes the message "cannot
 * start ...", whose status is ST_NOMEM. */
enum status background_start(struct background *t, const char *name, const char *what, void *(*run)(void *arg),
                             void *arg, struct error *err) MUST_USE;

/* Waits until the thread has ended. Does nothing if it is not running. */
void background_join(struct background *t);

/* Returns the signals that the calling background thread would block if it were an ordinary one, or NULL if it is no
 * background thread. A child process gets this mask, or it could not be stopped. */
const sigset_t *background_outer_mask(void);

/* Initialises a condition variable on which a thread can wait until a time of clock_seconds(). The waiter holds the
 * mutex, and may also wake early. */
void background_condition_init(pthread_cond_t *condition);
void background_wait_until(pthread_cond_t *condition, pthread_mutex_t *mutex, double seconds);

#endif
