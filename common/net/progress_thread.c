/* The progress thread serves the transport while the rank's own thread is busy elsewhere:
 * reading, computing or waiting for a disk. Every call of the transport holds its mutex,
 * so whenever this thread gets the mutex, nobody else is serving. It then receives
 * messages, sends heartbeats and reports progress.
 *
 * A rank makes progress while its own thread uses CPU time or any thread calls
 * transport_progress(). It is given `patience` seconds without either, since one call of
 * a file system may take that long. After that it still sends heartbeats, but reports no
 * progress. */
#include <assert.h>
#include <math.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/long_wait.h"
#include "common/net/transport_impl.h"

static const double MAX_INTERVAL = 0.5; /* seconds between two polls */
static const double MAX_SILENCE = 55;   /* seconds that a blocked rank says nothing */
/* The interval while a message is partly transferred, and the limit to which it grows
 * while one is only awaited. */
static const double TRANSFER_INTERVAL = 1e-3, AWAIT_INTERVAL = 16e-3;

/* The CPU time of the rank's own thread. */
static double owner_cpu_s(const struct progress_thread *p)
{
    struct timespec t;
    clock_gettime(p->owner, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static void report_progress(struct transport *t)
{
    struct progress_thread *p = &t->progress_thread;
    uint64_t progress = transport_own_progress(t);
    double cpu_s = owner_cpu_s(p);
    if (progress != p->progress || cpu_s > p->cpu_s) {
        p->last_active = t->now;
        p->warned_at = 0;
    }
    p->cpu_s = cpu_s;
    double idle = t->now - p->last_active;
    if (idle < t->patience) t->events++;
    bool is_due = p->warned_at > 0 ? t->now - p->warned_at > LONG_WAIT_S
                                   : idle > fmin(t->deadline, MAX_SILENCE);
    if (is_due) {
        p->warned_at = t->now;
        if (t->on_storage) t->on_storage(idle, t->patience);
    }
    transport_poll(t);
    p->progress = transport_own_progress(t);
}

static double interval_s(const struct transport *t)
{
    double interval = t->deadline / 16;
    return interval < MAX_INTERVAL ? interval : MAX_INTERVAL;
}

/* Sleeps until the next poll. `moving` says whether the last one found a partly
 * transferred message. False when the transport is closing. */
static bool nap(struct transport *t, bool moving)
{
    struct progress_thread *p = &t->progress_thread;
    pthread_mutex_lock(&p->mutex);
    double now = clock_seconds(), interval = interval_s(t);
    if (p->busy_since > 0)
        interval = fmin(interval, moving ? TRANSFER_INTERVAL
                                         : fmin(p->first_interval + now - p->busy_since,
                                                AWAIT_INTERVAL));
    for (p->nap_end = now + interval; !p->stopping && clock_seconds() < p->nap_end;)
        background_wait_until(&p->wake, &p->mutex, p->nap_end);
    bool stopping = p->stopping;
    pthread_mutex_unlock(&p->mutex);
    return !stopping;
}

/* Drains the kernel's socket buffers. One poll reads only one segment from each peer. */
static void drain(struct transport *t)
{
    enum { MAX_POLLS = 64 };
    t->ops->poll(t);
    for (int i = 0; i < MAX_POLLS && t->ops->sleep(t, 0); i++) t->ops->poll(t);
}

static void *run(void *arg)
{
    struct transport *t = arg;
    double reported = 0;
    for (bool moving = false; nap(t, moving);) {
        moving = false;
        if (pthread_mutex_trylock(&t->mutex)) continue; /* the owner is serving */
        drain(t);
        if (clock_seconds() - reported >= interval_s(t)) {
            report_progress(t);
            reported = clock_seconds();
        }
        moving = t->ops->moving(t);
        pthread_mutex_unlock(&t->mutex);
    }
    return NULL;
}

void transport_async_progress(struct transport *t, bool on)
{
    struct progress_thread *p = &t->progress_thread;
    if (!p->thread.running) return;
    pthread_mutex_lock(&t->mutex);
    bool moving = on && t->ops->moving(t);
    /* A poll interrupts the threads that compute, and is needless if the kernel holds the reply. */
    bool buffered = !moving && t->ops->buffered && t->ops->buffered(t);
    double now = clock_seconds(),
           latest = now + (moving ? TRANSFER_INTERVAL : AWAIT_INTERVAL);
    pthread_mutex_unlock(&t->mutex);
    pthread_mutex_lock(&p->mutex);
    p->busy_since = on ? now : 0;
    p->first_interval = buffered ? AWAIT_INTERVAL : TRANSFER_INTERVAL;
    if (on && p->nap_end > latest) {
        p->nap_end = now + p->first_interval;
        pthread_cond_signal(&p->wake);
    }
    pthread_mutex_unlock(&p->mutex);
}

enum status transport_start_progress(struct transport *t, struct error *err)
{
    struct progress_thread *p = &t->progress_thread;
    assert(!p->thread.running);
    pthread_getcpuclockid(pthread_self(), &p->owner);
    background_condition_init(&p->wake);
    pthread_mutex_init(&p->mutex, NULL);
    return background_start(&p->thread, "progress",
                            "the thread that sends heartbeats to the other ranks", run, t,
                            err);
}

void transport_stop_progress(struct transport *t)
{
    struct progress_thread *p = &t->progress_thread;
    if (!p->thread.running) return;
    pthread_mutex_lock(&p->mutex);
    p->stopping = true;
    pthread_cond_signal(&p->wake);
    pthread_mutex_unlock(&p->mutex);
    background_join(&p->thread);
    pthread_cond_destroy(&p->wake);
    pthread_mutex_destroy(&p->mutex);
    p->stopping = false;
}
