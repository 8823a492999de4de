/* The keeper: a thread that speaks for a rank while the rank's own thread is at work
 * elsewhere (reading, hashing, computing, waiting for a disk). All calls of a transport hold
 * its mutex, so whenever the keeper gets it, nobody else answers: it takes messages in, sends
 * signs of life and says that there is progress.
 *
 * Work counts as progress while its thread uses a processor or any thread reports it
 * (transport_progress), and for `patience` seconds without: a file system may take that long
 * for one call. After that the rank lives, but makes no progress. */
#include <math.h>
#include <signal.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/net/transport_impl.h"

static const double MAX_GAP = 0.5; /* s between two looks */
/* The same while a message is partly on its way; while one is awaited gaps grow to the second. */
static const double CARRY_GAP = 1e-3, AWAIT_GAP = 16e-3;

/* Processor time of the rank's own thread. */
static double work_s(const struct keeper *k)
{
    struct timespec t;
    clock_gettime(k->owner, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static void answer(struct transport *t)
{
    struct keeper *k = &t->keeper;
    uint64_t progress = transport_own_progress(t);
    double work = work_s(k);
    if (progress != k->progress || work > k->work) {
        k->worked = t->now;
        k->said = false;
    }
    k->work = work;
    double idle = t->now - k->worked;
    if (idle < t->patience) t->events++;
    if (idle > t->deadline && !k->said) {
        k->said = true;
        if (t->on_storage) t->on_storage(idle, t->patience);
    }
    transport_poll(t);
    k->progress = transport_own_progress(t);
}

static double gap_s(const struct transport *t)
{
    double gap = t->deadline / 16;
    return gap < MAX_GAP ? gap : MAX_GAP;
}

/* Until the next look; moving: as the last one found. False when the transport closes. */
static bool nap(struct transport *t, bool moving)
{
    struct keeper *k = &t->keeper;
    pthread_mutex_lock(&k->mutex);
    double now = clock_seconds(), gap = gap_s(t);
    if (k->carries > 0)
        gap =
            fmin(gap, moving ? CARRY_GAP : fmin(CARRY_GAP + now - k->carries, AWAIT_GAP));
    for (k->until = now + gap; !k->ends && clock_seconds() < k->until;) {
        struct timespec at = {(time_t)k->until,
                              (long)(1e9 * (k->until - floor(k->until)))};
        pthread_cond_timedwait(&k->wake, &k->mutex, &at);
    }
    bool ends = k->ends;
    pthread_mutex_unlock(&k->mutex);
    return !ends;
}

/* Takes in what the kernel holds; a poll reads a segment of each peer. */
static void carry(struct transport *t)
{
    enum { MAX_POLLS = 64 };
    t->ops->poll(t);
    for (int i = 0; i < MAX_POLLS && t->ops->sleep(t, 0); i++) t->ops->poll(t);
}

static void *keep(void *arg)
{
    struct transport *t = arg;
    double answered = 0;
    for (bool moving = false; nap(t, moving);) {
        moving = false;
        if (pthread_mutex_trylock(&t->mutex)) continue; /* the owner is here itself */
        carry(t);
        if (clock_seconds() - answered >= gap_s(t)) {
            answer(t);
            answered = clock_seconds();
        }
        moving = t->ops->moving(t);
        pthread_mutex_unlock(&t->mutex);
    }
    return NULL;
}

void transport_carry(struct transport *t, bool on)
{
    struct keeper *k = &t->keeper;
    if (!k->runs) return;
    pthread_mutex_lock(&t->mutex);
    double now = clock_seconds(),
           latest = now + (on && t->ops->moving(t) ? CARRY_GAP : AWAIT_GAP);
    pthread_mutex_unlock(&t->mutex);
    pthread_mutex_lock(&k->mutex);
    k->carries = on ? now : 0;
    if (on && k->until > latest) {
        k->until = now + CARRY_GAP;
        pthread_cond_signal(&k->wake);
    }
    pthread_mutex_unlock(&k->mutex);
}

enum status transport_keep(struct transport *t, struct error *err)
{
    struct keeper *k = &t->keeper;
    pthread_condattr_t attr;
    sigset_t all, before;
    pthread_getcpuclockid(pthread_self(), &k->owner);
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(&k->wake, &attr);
    pthread_condattr_destroy(&attr);
    pthread_mutex_init(&k->mutex, NULL);
    sigfillset(&all); /* signals are the owner's */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    k->runs = pthread_create(&k->thread, NULL, keep, t) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return k->runs
               ? ST_OK
               : error_set(
                     err, ST_NOMEM,
                     "cannot start the thread that sends heartbeats to the other ranks");
}

void transport_unkeep(struct transport *t)
{
    struct keeper *k = &t->keeper;
    if (!k->runs) return;
    pthread_mutex_lock(&k->mutex);
    k->ends = true;
    pthread_cond_signal(&k->wake);
    pthread_mutex_unlock(&k->mutex);
    pthread_join(k->thread, NULL);
    pthread_cond_destroy(&k->wake);
    pthread_mutex_destroy(&k->mutex);
    k->runs = k->ends = false;
}
