/* The computing threads of a process: fork, barriers, join. The caller is thread 0. Waiting
 * threads spin briefly, then sleep. One run at a time; only the thread that created the pool
 * may start runs.
 *
 * A *phase* is the work between two barriers; the end of a run is a barrier too. */
#ifndef MTPS_BASE_THREADS_H
#define MTPS_BASE_THREADS_H

#include <stddef.h>

#include "common/base/status.h"

struct threads;
enum status threads_create(size_t n_threads, struct threads **out, struct error *err) MUST_USE;
/* The same, but the pool is smaller if the system refuses a thread. */
enum status threads_create_up_to(size_t n_threads, struct threads **out, struct error *err) MUST_USE;
void threads_destroy(struct threads *p);
size_t threads_size(const struct threads *p);
/* The first n threads of p, as a pool whose runs leave the others asleep. It has at least one
 * thread, and at most those of p. It belongs to p, so do not destroy it. */
struct threads *threads_first(struct threads *p, size_t n);

/* Calls work(arg, thread) once per thread, in parallel, and waits for all. `phase` names the
 * first phase in the account below, and must be a string constant. */
void threads_run(struct threads *p, const char *phase, void (*work)(void *arg, size_t thread),
                 void *arg);
/* Inside a run: waits until all threads have called it, and begins the next phase. */
void threads_barrier(struct threads *p, size_t thread, const char *phase);

/* Threads [first, first + n) of a pool that is divided into groups of one size. */
struct thread_group {
    struct threads *pool;
    size_t first, n;
};
/* A barrier for a group's members. All groups must pass the same barriers, because they wait
 * for each other too, unless each is a single thread. */
static inline void thread_group_barrier(const struct thread_group *g, size_t member, const char *phase)
{
    if (g->n > 1 || threads_size(g->pool) == 1) threads_barrier(g->pool, g->first + member, phase);
}

/* Processor time by phase, without the time spent waiting. It shows what limits a host that
 * has a core for every thread, even if this one has fewer. */
enum { THREADS_MAX_PHASES = 32 };
struct threads_account {
    struct threads_phase {
        const char *name;
        size_t barriers;  /* how often it ran */
        double total_s;   /* of all threads */
        double busiest_s; /* of the busiest thread, added up over those times */
    } phases[THREADS_MAX_PHASES]; /* in the order of their first run */
    size_t n_phases;
    double serial_s; /* of thread 0 between runs */
};
/* Adds to the account from now on; NULL stops. Call it between runs. */
void threads_measure(struct threads *p, struct threads_account *account);

#endif
