#include "common/base/threads.h"

#include <assert.h>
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

/* Waking a thread takes about 2 us. So each thread starts only this many others, along a tree. */
enum { CHILDREN = 16 };

enum { LINE = 64 }; /* bytes of a cache line */

/* A count that threads wait on until it rises. */
struct event {
    _Alignas(LINE) _Atomic uint64_t count;
    _Atomic size_t sleepers;
    pthread_mutex_t lock;
    pthread_cond_t wake;
};

/* What one thread writes in every phase. */
struct thread_clock {
    _Alignas(LINE) double began; /* wall clock at the start of its phase */
    double cpu_began, cpu_used;  /* while there is an account */
};

/* The first n threads of a pool. */
struct threads {
    struct pool *pool;
    size_t n;
};

struct member {
    struct event started; /* its runs */
    struct thread_clock clock;
    struct threads prefix;    /* this thread and those before it */
    struct background thread; /* unused by the caller, which is member 0 */
};

struct pool {
    size_t n, n_running; /* all threads, and those of the current run */
    bool crowded;        /* there are more threads than cores, so spinning only delays others */
    struct member *members; /* [n] */
    bool quit;
    void (*work)(void *, size_t);
    void *arg;
    const char *phase;
    enum cpu_growth growth; /* of the caller */
    struct threads_account *account;
    struct event passed;                   /* barriers */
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

static void event_open(struct event *e)
{
    pthread_mutex_init(&e->lock, NULL);
    pthread_cond_init(&e->wake, NULL);
}

static void event_close(struct event *e)
{
    pthread_mutex_destroy(&e->lock);
    pthread_cond_destroy(&e->wake);
}

static void announce(struct event *e)
{
    atomic_fetch_add(&e->count, 1);
    if (atomic_load(&e->sleepers) == 0) return;
    pthread_mutex_lock(&e->lock);
    pthread_cond_broadcast(&e->wake);
    pthread_mutex_unlock(&e->lock);
}

/* Spins, then yields until the clock shows awake_until, then sleeps. */
static void await(struct pool *p, struct event *e, uint64_t seen, double awake_until)
{
    for (int i = 0; i < SPINS && !p->crowded && atomic_load(&e->count) == seen; i++) pause_cpu();
    if (atomic_load(&e->count) != seen) return;
    double least = clock_seconds() + LEAST_AWAKE_S;
    if (awake_until < least) awake_until = least;
    while (!p->crowded && atomic_load(&e->count) == seen && clock_seconds() < awake_until)
        sched_yield();
    if (atomic_load(&e->count) != seen) return;
    pthread_mutex_lock(&e->lock);
    atomic_fetch_add(&e->sleepers, 1);
    while (atomic_load(&e->count) == seen) pthread_cond_wait(&e->wake, &e->lock);
    atomic_fetch_sub(&e->sleepers, 1);
    pthread_mutex_unlock(&e->lock);
}

/* ---- the account ---- */

static double thread_seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

/* Phases beyond the capacity count towards the last one. */
static void book_phase(struct pool *p)
{
    struct threads_account *a = p->account;
    size_t i = 0;
    while (i < a->n_phases && i + 1 < THREADS_MAX_PHASES && strcmp(a->phases[i].name, p->phase)) i++;
    if (i == a->n_phases) a->phases[a->n_phases++] = (struct threads_phase){.name = p->phase};
    double busiest = 0;
    for (size_t t = 0; t < p->n_running; t++) {
        a->phases[i].total_s += p->members[t].clock.cpu_used;
        if (p->members[t].clock.cpu_used > busiest) busiest = p->members[t].clock.cpu_used;
    }
    a->phases[i].busiest_s += busiest;
    a->phases[i].barriers++;
}

static void book_serial(struct pool *p)
{
    if (p->account) p->account->serial_s += thread_seconds() - p->members[0].clock.cpu_began;
}

void threads_measure(struct threads *threads, struct threads_account *account)
{
    struct pool *p = threads->pool;
    book_serial(p);
    p->account = account;
    p->members[0].clock.cpu_began = thread_seconds();
}

/* ---- runs ---- */

static void begin_phase(struct pool *p, size_t thread)
{
    if (p->n_running > 1) p->members[thread].clock.began = clock_seconds();
    if (p->account) p->members[thread].clock.cpu_began = thread_seconds();
}

static void end_phase(struct pool *p, size_t thread, const char *next)
{
    struct thread_clock *c = &p->members[thread].clock;
    if (p->account) c->cpu_used = thread_seconds() - c->cpu_began;
    uint64_t seen = atomic_load(&p->passed.count);
    const size_t n = p->n_running; /* the next run may begin once this thread has arrived */
    if (atomic_fetch_add(&p->arrived, 1) + 1 < n) {
        double now = clock_seconds(), took = now - c->began;
        const enum cpu_use before = cpu_account_switch(CPU_WAITING);
        await(p, &p->passed, seen, now + (took < AWAKE_S ? took : AWAKE_S));
        cpu_account_switch(before);
        return;
    }
    if (p->account) book_phase(p);
    p->phase = next;
    atomic_store(&p->arrived, 0);
    announce(&p->passed);
}

void threads_barrier(struct threads *p, size_t thread, const char *phase)
{
    end_phase(p->pool, thread, phase);
    begin_phase(p->pool, thread);
}

static void take_part(struct pool *p, size_t thread)
{
    for (size_t i = thread * CHILDREN + 1; i <= (thread + 1) * CHILDREN && i < p->n_running; i++)
        announce(&p->members[i].started);
    const enum cpu_use before = cpu_account_switch(CPU_POOLED);
    begin_phase(p, thread);
    p->work(p->arg, thread);
    end_phase(p, thread, NULL);
    cpu_account_switch(before);
}

static void *helper_main(void *arg)
{
    struct member *m = arg;
    struct pool *p = m->prefix.pool;
    const size_t index = m->prefix.n - 1;
    cpu_account_switch(CPU_WAITING);
    for (uint64_t seen = 0;; seen++) {
        await(p, &m->started, seen, 0);
        if (p->quit) break;
        cpu_account_mark(p->growth);
        take_part(p, index);
    }
    cpu_account_mark(CPU_DIVIDED);
    cpu_account_switch(CPU_SERIAL);
    return NULL;
}

void threads_run(struct threads *threads, const char *phase, void (*work)(void *, size_t), void *arg)
{
    struct pool *p = threads->pool;
    book_serial(p);
    p->n_running = threads->n;
    p->phase = phase;
    p->work = work;
    p->arg = arg;
    p->growth = cpu_account_growth();
    take_part(p, 0);
    begin_phase(p, 0); /* the serial time begins */
}

/* ---- the pool ---- */

static enum status add_member(struct pool *p, struct error *err)
{
    struct member *m = &p->members[p->n];
    enum status st = ST_OK;
    m->prefix = (struct threads){p, p->n + 1};
    event_open(&m->started);
    if (p->n) st = background_start(&m->thread, "compute", "a compute thread", helper_main, m, err);
    if (st == ST_OK)
        p->n++;
    else
        event_close(&m->started);
    return st;
}

static void destroy_pool(struct pool *p)
{
    p->quit = true;
    for (size_t i = 0; i < p->n; i++) announce(&p->members[i].started);
    for (size_t i = 0; i < p->n; i++) background_join(&p->members[i].thread);
    for (size_t i = 0; i < p->n; i++) event_close(&p->members[i].started);
    event_close(&p->passed);
    mem_free(p->members);
    mem_free(p);
}

/* On failure, *n becomes the number of threads that the pool had reached. */
static enum status create_pool(size_t *n, struct threads **out, struct error *err)
{
    const size_t wanted = *n ? *n : 1;
    struct pool *p = mem_zeroed(1, sizeof *p);
    *n = 0;
    if (!p) return mem_error(err, "thread pool", sizeof *p);
    event_open(&p->passed);
    p->crowded = wanted > allowed_cores();
    p->members = mem_zeroed(wanted, sizeof *p->members);
    enum status st = p->members ? ST_OK : mem_error(err, "thread pool", wanted * sizeof *p->members);
    while (st == ST_OK && p->n < wanted) st = add_member(p, err);
    *n = p->n;
    if (st == ST_OK)
        *out = &p->members[p->n - 1].prefix;
    else
        destroy_pool(p);
    return st;
}

enum status threads_create(size_t n_threads, struct threads **out, struct error *err)
{
    return create_pool(&n_threads, out, err);
}

/* Half of what the system gave is left for the work's memory, and for other threads. */
enum status threads_create_up_to(size_t n_threads, struct threads **out, struct error *err)
{
    for (; create_pool(&n_threads, out, NULL) != ST_OK; n_threads /= 2)
        if (!n_threads) return mem_error(err, "thread pool", sizeof(struct pool));
    return ST_OK;
}

void threads_destroy(struct threads *p)
{
    assert(!p || p->n == p->pool->n);
    if (p) destroy_pool(p->pool);
}

struct threads *threads_first(struct threads *p, size_t n)
{
    return n < p->n ? &p->pool->members[n ? n - 1 : 0].prefix : p;
}

size_t threads_size(const struct threads *p)
{
    return p->n;
}
