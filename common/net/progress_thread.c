/* The progress thread drives the transport while the rank's main thread is busy elsewhere: reading, computing or
 * waiting for a disk. Every call of the transport holds its mutex, so whenever this thread gets the mutex, nobody
 * else is driving it. It then sends the messages that transport_hold_writes() has held back, receives others, sends
 * heartbeats and reports progress.
 *
 * A rank makes progress while its main thread or a working one (common/base/work.h) uses CPU time, or any thread
 * calls transport_progress(). It is given `patience` seconds without either, since one call of a file system may
 * take that long. After that it still sends heartbeats, but they say that it is blocked. */
#include <assert.h>
#include <math.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/cpu_account.h"
#include "common/base/long_wait.h"
#include "common/base/work.h"
#include "common/net/transport_impl.h"

static const double MAX_INTERVAL = 0.5; /* seconds between two polls */
static const double MAX_SILENCE = 55;   /* a blocked rank warns after at most so many seconds */
/* The seconds between polls while a message is partly transferred, and the limit to which they grow while one is
 * only awaited. */
static const double TRANSFER_INTERVAL = 1e-3, AWAIT_INTERVAL = 16e-3;
/* The seconds between polls while the rank's main thread leaves all sending and receiving to this thread. In that
 * time a fast link delivers some hundred KiB, which is enough to be worth waking this thread. */
static const double PROMPT_INTERVAL = 200e-6;

/* The CPU time of the rank's own thread, and of those that it may be waiting for. */
static double working_cpu_s(const struct progress_thread *p)
{
    struct timespec t;
    clock_gettime(p->owner, &t);
    return (double)t.tv_sec + 1e-9 * ((double)t.tv_nsec + (double)work_done_ns());
}

static void report_progress(struct transport *t)
{
    struct progress_thread *p = &t->progress_thread;
    uint64_t progress = transport_own_progress(t);
    double cpu_s = working_cpu_s(p);
    if (progress != p->progress || cpu_s > p->cpu_s) {
        p->last_active = t->now;
        p->warned_at = 0;
    }
    p->cpu_s = cpu_s;
    double idle = t->now - p->last_active;
    if (idle < t->patience) t->events++;
    bool is_due = p->warned_at > 0 ? t->now - p->warned_at > LONG_WAIT_S : idle > fmin(t->deadline, MAX_SILENCE);
    if (is_due) {
        p->warned_at = t->now;
        if (t->on_storage) t->on_storage(idle, t->patience);
    }
    t->is_blocked = idle >= t->patience;
    transport_poll(t);
    t->is_blocked = false;
    p->progress = transport_own_progress(t);
}

static double interval_s(const struct transport *t)
{
    double interval = t->deadline / 16;
    return interval < MAX_INTERVAL ? interval : MAX_INTERVAL;
}

/* What the last poll found. */
struct traffic {
    bool moving;    /* a message is partly transferred */
    bool announced; /* any new traffic will wake ops->listen(), so the thread may block there */
    bool served;    /* the main thread was using the transport, so this thread did not poll */
};

/* Returns the least seconds between two polls while a message is being transferred or awaited. */
static double busy_interval(const struct progress_thread *p, struct traffic last, double now)
{
    if (p->prompt && !last.served && (last.moving || last.announced)) return PROMPT_INTERVAL;
    if (last.moving) return TRANSFER_INTERVAL;
    return fmin(p->first_interval + now - p->busy_since, AWAIT_INTERVAL);
}

/* Waits for incoming bytes without polling, since a poll that finds nothing would take a core from a thread that
 * computes. The caller holds p->mutex. */
static void listen_for_bytes(struct transport *t, double seconds)
{
    struct progress_thread *p = &t->progress_thread;
    p->listening = true;
    pthread_mutex_unlock(&p->mutex);
    t->ops->listen(t, p->alarm, seconds);
    pthread_mutex_lock(&p->mutex);
    p->listening = false;
    eventfd_t calls;
    if (p->called) eventfd_read(p->alarm, &calls);
}

/* Sleeps until the next poll. False when the transport is closing. */
static bool nap(struct transport *t, struct traffic last)
{
    struct progress_thread *p = &t->progress_thread;
    pthread_mutex_lock(&p->mutex);
    const double now = clock_seconds(), longest = interval_s(t);
    if (!p->called) p->nap_end = now + (p->busy_since > 0 ? fmin(longest, busy_interval(p, last, now)) : longest);
    while (!p->stopping && clock_seconds() < p->nap_end) background_wait_until(&p->wake, &p->mutex, p->nap_end);
    const double left = now + longest - clock_seconds();
    if (p->busy_since > 0 && last.announced && !p->called && left > 0)
        listen_for_bytes(t, last.moving ? fmin(left, AWAIT_INTERVAL) : left);
    p->called = false;
    bool stopping = p->stopping;
    pthread_mutex_unlock(&p->mutex);
    return !stopping;
}

/* Wakes the progress thread, so that it polls the transport at `time` at the latest, even if no data arrives on a
 * socket. The caller holds p->mutex. */
static void call(struct progress_thread *p, double time)
{
    p->called = true;
    p->nap_end = fmin(p->nap_end, time);
    if (p->listening)
        eventfd_write(p->alarm, 1);
    else
        pthread_cond_signal(&p->wake);
}

static void *run(void *arg)
{
    struct transport *t = arg;
    const bool can_listen = t->ops->listen && t->progress_thread.alarm >= 0;
    double reported = 0;
    work_stop_counting();
    cpu_account_switch(CPU_WAITING);
    for (struct traffic last = {0}; nap(t, last);) {
        last.moving = false;
        last.served = pthread_mutex_trylock(&t->mutex) != 0;
        /* Skips the poll if the main thread was using the transport, unless outgoing messages are held back
         * (transport_hold_writes()). This thread must send those now: the main thread would do so only when it next
         * waits. */
        if (last.served && !t->n_held) continue;
        if (last.served) pthread_mutex_lock(&t->mutex);
        if (!t->holds) transport_send_held(t);
        const bool drained = transport_drain(t);
        if (clock_seconds() - reported >= interval_s(t)) {
            report_progress(t);
            reported = clock_seconds();
        }
        last = (struct traffic){.moving = t->ops->moving(t), .announced = can_listen && drained && t->ops->wakes(t)};
        pthread_mutex_unlock(&t->mutex);
    }
    cpu_account_switch(CPU_SERIAL);
    return NULL;
}

void transport_async_progress(struct transport *t, bool on)
{
    struct progress_thread *p = &t->progress_thread;
    if (!p->thread.running) return;
    pthread_mutex_lock(&t->mutex);
    const bool held = t->n_held > 0, moving = on && !held && t->ops->moving(t);
    /* If the kernel's socket buffer can hold the whole awaited reply, the progress thread need not drain it while it
     * arrives. Its first poll can then come later, which helps because each poll interrupts the threads that
     * compute. */
    const bool buffered = !moving && t->ops->buffered && t->ops->buffered(t);
    t->holds = false;
    pthread_mutex_unlock(&t->mutex);
    const double now = clock_seconds();
    pthread_mutex_lock(&p->mutex);
    p->busy_since = on ? now : 0;
    p->prompt = on && (p->prompt || held);
    p->first_interval = buffered && !p->prompt ? AWAIT_INTERVAL : TRANSFER_INTERVAL;
    const double latest = now + (moving || p->prompt ? TRANSFER_INTERVAL : AWAIT_INTERVAL);
    if (held)
        call(p, now);
    else if (on && (p->nap_end > latest || (moving && !p->called)))
        call(p, now + p->first_interval);
    pthread_mutex_unlock(&p->mutex);
}

enum status transport_start_progress(struct transport *t, struct error *err)
{
    struct progress_thread *p = &t->progress_thread;
    assert(!p->thread.running);
    pthread_getcpuclockid(pthread_self(), &p->owner);
    p->alarm = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    background_condition_init(&p->wake);
    pthread_mutex_init(&p->mutex, NULL);
    return background_start(&p->thread, "progress", "the thread that sends heartbeats to the other ranks", run, t, err);
}

void transport_stop_progress(struct transport *t)
{
    struct progress_thread *p = &t->progress_thread;
    if (!p->thread.running) return;
    pthread_mutex_lock(&p->mutex);
    p->stopping = true;
    call(p, 0);
    pthread_mutex_unlock(&p->mutex);
    background_join(&p->thread);
    if (p->alarm >= 0) close(p->alarm);
    pthread_cond_destroy(&p->wake);
    pthread_mutex_destroy(&p->mutex);
    p->stopping = false;
}
