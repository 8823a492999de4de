/* The only file that creates threads; lint.includes checks that. */
#include "common/base/background.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/prctl.h>

#include "common/base/work.h"

static _Thread_local const sigset_t *outer_mask;

const sigset_t *background_outer_mask(void)
{
    return outer_mask;
}

static void *thread_main(void *arg)
{
    const struct background *t = arg;
    outer_mask = &t->outer_mask;
    prctl(PR_SET_NAME, t->name);
    work_start_counting();
    void *result = t->run(t->arg);
    work_stop_counting();
    return result;
}

/* Fills `set` with all signals but those of faults. A fault is signalled to the thread that caused it. If that
 * thread blocked the signal, the process would die without the backtrace that MPI or a sanitizer prints. */
static void all_but_faults(sigset_t *set)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};
    sigfillset(set);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) sigdelset(set, faults[i]);
}

/* Creates the thread. Returns 0 or an errno value. */
static int create(struct background *t)
{
    if (t->stack_bytes) {
        pthread_attr_t sized;
        pthread_attr_init(&sized);
        pthread_attr_setstacksize(&sized, t->stack_bytes);
        int code = pthread_create(&t->id, &sized, thread_main, t);
        pthread_attr_destroy(&sized);
        /* The stack also holds the thread-local data of all libraries. If they do not fit,
         * the thread gets the default size. */
        if (code != EINVAL) return code;
    }
    return pthread_create(&t->id, NULL, thread_main, t);
}

enum status background_start(struct background *t, const char *name, const char *what, void *(*run)(void *arg),
                             void *arg, struct error *err)
{
    assert(!t->running);
    t->name = name;
    t->run = run;
    t->arg = arg;

    /* A thread inherits the mask of its creator. If it blocked the signals itself, one
     * could reach it first. */
    sigset_t blocked, before;
    all_but_faults(&blocked);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    t->outer_mask = outer_mask ? *outer_mask : before;
    int code = create(t);
    pthread_sigmask(SIG_SETMASK, &before, NULL);

    t->running = code == 0;
    if (t->running) return ST_OK;
    error_set(err, ST_NOMEM, "cannot start %s: %s", what, strerror(code));
    return error_hint(err, ST_NOMEM,
                      "raise the limit on processes (ulimit -u, pids.max) or on virtual "
                      "memory (ulimit -v), or use fewer threads");
}

void background_join(struct background *t)
{
    if (!t->running) return;
    pthread_join(t->id, NULL);
    t->running = false;
}

void background_condition_init(pthread_cond_t *condition)
{
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

void background_wait_until(pthread_cond_t *condition, pthread_mutex_t *mutex, double seconds)
{
    const time_t whole = (time_t)seconds;
    const struct timespec at = {whole, (long)(1e9 * (seconds - (double)whole))};
    pthread_cond_timedwait(condition, mutex, &at);
}
