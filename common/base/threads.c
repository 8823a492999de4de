#include "common/base/threads.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/cpu_account.h"
#include "common/base/mem.h"
#include "common/base/os/control_group.h"

/* A waiting thread spins for a few microseconds, and then yields: while parsers or a checkpoint
 * use the cores too, the thread that it waits for may be queued on its own core. */
enum { SPINS = 128 };
/* A phase of a step lasts 0.1 to 10 ms. Staying awake this long hides the wake-up between phases,
 * and costs little while a message is waited for. */
static const double LEAST_AWAKE_S = 100e-6;
/* A thread that has done its share stays awake for the others as long as its share took, and
 * this long at most. Waking an idle processor is slow, most of all in a virtual machine. */
static const double AWAKE_S = 8e-3;

enum { LINE = 64 }; /* bytes of a cache line */

/* A count that threads wait on until it rises. */
struct event {
    _Alignas(LINE) _Atomic uint64_t count;
    _Atomic size_t sleepers;
    pthread_cond_t wake;
};

/* What one thread writes in every phase. */
struct thread_clock {
    _Alignas(LINE) double began; /* wall clock at the start of its phase */
    double cpu_began, cpu_used;  /* while there is an account */
};

struct threads {
    size_t n;
    bool crowded;       /* there are more threads than cores, so spinning only delays others */
    struct background *helpers; /* [n - 1] */
    struct thread_clock *clocks; /* [n] */
    pthread_mutex_t lock;
    bool quit;
    void (*work)(void *, size_t);
    void *arg;
    const char *phase;
    enum cpu_growth growth; /* of the caller */
    struct threads_account *account;
    _Atomic size_t next_index;
    struct event started, passed;          /* runs, and barriers */
    _Alignas(LINE) _Atomic size_t arrived; /* at the current barrier */
};

/* ---- waiting ---- */

static void pause_cpu(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb"); /* `yield` takes no time on a core with one thread */
#endif
}

static void announce(struct threads *p, struct event *e)
{
    atomic_fetch_add(&e->count, 1);
    if (atomic_load(&e->sleepers) == 0) return;
    pthread_mutex_lock(&p->lock);
    pthread_cond_broadcast(&e->wake);
    pthread_mutex_unlock(&p->lock);
}

/* Spins, then yields until the clock shows awake_until, then sleeps. */
static void await(struct threads *p, struct event *e, uint64_t seen, double awake_until)
{
    for (int i = 0; i < SPINS && !p->crowded && atomic_load(&e->count) == seen; i++) pause_cpu();
    if (atomic_load(&e->count) != seen) return;
    double least = clock_seconds() + LEAST_AWAKE_S;
    if (awake_until < least) awake_until = least;
    while (!p->crowded && atomic_load(&e->count) == seen && clock_seconds() < awake_until)
        sched_yield();
    if (atomic_load(&e->count) != seen) return;
    pthread_mutex_lock(&p->lock);
    atomic_fetch_add(&e->sleepers, 1);
    while (atomic_load(&e->count) == seen) pthread_cond_wait(&e->wake, &p->lock);
    atomic_fetch_sub(&e->sleepers, 1);
    pthread_mutex_unlock(&p->lock);
}

/* ---- the account ---- */

static double thread_seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

/* Phases beyond the capacity count towards the last one. */
static void book_phase(struct threads *p)
{
    struct threads_account *a = p->account;
    size_t i = 0;
    while (i < a->n_phases && i + 1 < THREADS_MAX_PHASES && strcmp(a->phases[i].name, p->phase)) i++;
    if (i == a->n_phases) a->phases[a->n_phases++] = (struct threads_phase){.name = p->phase};
    double busiest = 0;
    for (size_t t = 0; t < p->n; t++) {
        a->phases[i].total_s += p->clocks[t].cpu_used;
        if (p->clocks[t].cpu_used > busiest) busiest = p->clocks[t].cpu_used;
    }
    a->phases[i].busiest_s += busiest;
    a->phases[i].barriers++;
}

static void book_serial(struct threads *p)
{
    if (p->account) p->account->serial_s += thread_seconds() - p->clocks[0].cpu_began;
}

void threads_measure(struct threads *p, struct threads_account *account)
{
    book_serial(p);
    p->account = account;
    p->clocks[0].cpu_began = thread_seconds();
}

/* ---- runs ---- */

static void begin_phase(struct threads *p, size_t thread)
{
    if (p->n > 1) p->clocks[thread].began = clock_seconds();
    if (p->account) p->clocks[thread].cpu_began = thread_seconds();
}

static void end_phase(struct threads *p, size_t thread, const char *next)
{
    struct thread_clock *c = &p->clocks[thread];
    if (p->account) c->cpu_used = thread_seconds() - c->cpu_began;
    uint64_t seen = atomic_load(&p->passed.count);
    if (atomic_fetch_add(&p->arrived, 1) + 1 < p->n) {
        double now = clock_seconds(), took = now - c->began;
        const enum cpu_use before = cpu_account_switch(CPU_WAITING);
        await(p, &p->passed, seen, now + (took < AWAKE_S ? took : AWAKE_S));
        cpu_account_switch(before);
        return;
    }
    if (p->account) book_phase(p);
    p->phase = next;
    atomic_store(&p->arrived, 0);
    announce(p, &p->passed);
}

void threads_barrier(struct threads *p, size_t thread, const char *phase)
{
    end_phase(p, thread, phase);
    begin_phase(p, thread);
}

static void take_part(struct threads *p, size_t thread)
{
    const enum cpu_use before = cpu_account_switch(CPU_POOLED);
    begin_phase(p, thread);
    p->work(p->arg, thread);
    end_phase(p, thread, NULL);
    cpu_account_switch(before);
}

static void *helper_main(void *arg)
{
    struct threads *p = arg;
    size_t index = atomic_fetch_add(&p->next_index, 1);
    cpu_account_switch(CPU_WAITING);
    for (uint64_t seen = 0;; seen++) {
        await(p, &p->started, seen, 0);
        if (p->quit) break;
        cpu_account_mark(p->growth);
        take_part(p, index);
    }
    cpu_account_mark(CPU_DIVIDED);
    cpu_account_switch(CPU_SERIAL);
    return NULL;
}

void threads_run(struct threads *p, const char *phase, void (*work)(void *, size_t), void *arg)
{
    book_serial(p);
    p->phase = phase;
    p->work = work;
    p->arg = arg;
    p->growth = cpu_account_growth();
    announce(p, &p->started);
    take_part(p, 0);
    begin_phase(p, 0); /* the serial time begins */
}

/* ---- the pool ---- */

enum status threads_create(size_t n_threads, struct threads **out, struct error *err)
{
    struct threads *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "thread pool", sizeof *p);
    p->n = 1;
    atomic_store(&p->next_index, 1);
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->started.wake, NULL);
    pthread_cond_init(&p->passed.wake, NULL);
    p->crowded = n_threads > usable_cores();
    p->helpers = mem_zeroed(n_threads, sizeof *p->helpers);
    p->clocks = mem_zeroed(n_threads > 1 ? n_threads : 1, sizeof *p->clocks);
    if (!p->helpers || !p->clocks) {
        threads_destroy(p);
        return mem_error(err, "thread pool", n_threads * sizeof *p->helpers);
    }
    for (; p->n < n_threads; p->n++) {
        enum status st = background_start(&p->helpers[p->n - 1], "compute", "a compute thread",
                                          helper_main, p, err);
        if (st != ST_OK) {
            threads_destroy(p);
            return st;
        }
    }
    *out = p;
    return ST_OK;
}

void threads_destroy(struct threads *p)
{
    if (!p) return;
    p->quit = true;
    announce(p, &p->started);
    for (size_t i = 0; i + 1 < p->n; i++) background_join(&p->helpers[i]);
    pthread_mutex_destroy(&p->lock);
    pthread_cond_destroy(&p->started.wake);
    pthread_cond_destroy(&p->passed.wake);
    mem_free(p->clocks);
    mem_free(p->helpers);
    mem_free(p);
}

size_t threads_size(const struct threads *p)
{
    return p->n;
}
