/* Warnings about a long wait (long_wait.h). */
#include "common/base/long_wait.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/os/control_group.h"
#include "common/base/os/file_calls.h"
#include "common/base/work.h"

/* Waiting time is counted in ticks of the warning thread, so the time in which a process was suspended does not
 * count. */
enum { TICKS_PER_LINE = 10, STACK_BYTES = 256 << 10 };

static struct long_wait files; /* watches all of the process's calls in file_calls.h */

/* Warns if the job is at its memory limit. Before the kernel kills at a limit, it drops the pages of programs and
 * files, which can go on for minutes. */
static void warn_of_memory(void)
{
    enum { REPEAT_S = 600 };
    static double next_at;
    uint64_t limit = clock_seconds() < next_at ? UINT64_MAX : memory_limit_reached("");
    if (limit == UINT64_MAX) return;
    next_at = clock_seconds() + REPEAT_S;
    char host[256] = "", line[512];
    gethostname(host, sizeof host - 1);
    snprintf(line, sizeof line,
             "the job is at its memory limit of %zu MiB on %s, so it may be slow or be killed; "
             "raise the limit, or see what 'mtps plan' suggests",
             (size_t)(limit >> 20), host);
    log_apart(LOG_WARN, "job", line);
}

/* Gives the length of the wait in ticks. */
static unsigned tick(struct long_wait *w)
{
    if (w != &files) return atomic_fetch_add(&w->ticks, 1) + 1;
    if (!w->ends) warn_of_memory();
    char path[PATH_MAX] = "";
    unsigned ticks = file_calls_tick(path);
    snprintf(w->what, sizeof w->what, "the file system of %.360s to answer", path);
    return ticks;
}

static void *count_ticks(void *wait)
{
    struct long_wait *w = wait;
    const double tick_s = (double)LONG_WAIT_S / TICKS_PER_LINE;
    char line[sizeof w->what + 64];
    work_stop_counting();
    pthread_mutex_lock(&w->mutex);
    while (!w->ends) {
        for (double until = clock_seconds() + tick_s; !w->ends && clock_seconds() < until;)
            background_wait_until(&w->wake, &w->mutex, until);
        unsigned ticks = tick(w);
        if (w->ends || !ticks || ticks % TICKS_PER_LINE) continue;
        snprintf(line, sizeof line, "waited %.0f s so far for %s", ticks * tick_s, w->what);
        log_apart(LOG_WARN, "job", line); /* not through the log's file, which may be what hangs */
    }
    pthread_mutex_unlock(&w->mutex);
    return NULL;
}

static void free_locks(struct long_wait *w)
{
    pthread_cond_destroy(&w->wake);
    pthread_mutex_destroy(&w->mutex);
}

void long_wait_begin(struct long_wait *w, const char *what, ...)
{
    assert(!w->thread.running && !w->ends);
    va_list args;
    va_start(args, what);
    vsnprintf(w->what, sizeof w->what, what, args);
    va_end(args);
    background_condition_init(&w->wake);
    pthread_mutex_init(&w->mutex, NULL);
    w->thread.stack_bytes = STACK_BYTES;
    if (background_start(&w->thread, "long wait", "a timer", count_ticks, w, NULL) != ST_OK) free_locks(w);
}

void long_wait_renew(struct long_wait *w)
{
    atomic_store(&w->ticks, 0);
}

void long_wait_change(struct long_wait *w, const char *what, ...)
{
    if (!w->thread.running) return;
    va_list args;
    va_start(args, what);
    pthread_mutex_lock(&w->mutex);
    vsnprintf(w->what, sizeof w->what, what, args);
    long_wait_renew(w);
    pthread_mutex_unlock(&w->mutex);
    va_end(args);
}

void long_wait_end(struct long_wait *w)
{
    if (!w->thread.running) return;
    pthread_mutex_lock(&w->mutex);
    w->ends = true;
    pthread_cond_signal(&w->wake);
    pthread_mutex_unlock(&w->mutex);
    background_join(&w->thread);
    free_locks(w);
}

void long_wait_watch_files(bool on)
{
    long_wait_end(&files);
    files.ends = false;
    file_calls_record(on);
    if (on) long_wait_begin(&files, "a file");
}
