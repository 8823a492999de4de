/* Threads take the next iteration from one counter. */
#include "common/base/parallel.h"

#include <pthread.h>
#include <stdatomic.h>

#include "common/base/cpu_account.h"
#include "common/base/os/control_group.h"
#include "common/base/parallel_limit.h"
#include "common/base/read_warnings.h"
#include "common/base/threads.h"

struct loop {
    parallel_work *work;
    void *arg;
    size_t n;
    _Atomic size_t next;
    pthread_mutex_t lock; /* guards the failure and the warnings */
    size_t failed;        /* the iteration that has failed */
    enum status status;
    struct error *err;
    struct read_warnings *warnings; /* where the calling thread collects warnings, or NULL */
};

static _Atomic size_t limit;

void parallel_set_limit(size_t threads)
{
    limit = threads;
}

static size_t default_threads(void)
{
    const size_t cores = usable_cores(), most = limit;
    return most && most < cores ? most : cores;
}

size_t parallel_threads(size_t wanted, size_t n)
{
    if (!wanted) wanted = default_threads();
    if (wanted > n) wanted = n;
    return wanted ? wanted : 1;
}

static void run(void *arg, size_t thread)
{
    struct loop *l = arg;
    struct error why;
    for (size_t i; (i = atomic_fetch_add(&l->next, 1)) < l->n;) {
        const double began = cpu_account_begin_piece();
        enum status st = l->work(l->arg, thread, i, &why);
        cpu_account_end_piece(began);
        if (st == ST_OK) continue;
        l->next = l->n;
        pthread_mutex_lock(&l->lock);
        if (l->status == ST_OK || i < l->failed) {
            l->failed = i;
            l->status = st;
            if (l->err) *l->err = why;
        }
        pthread_mutex_unlock(&l->lock);
    }
}

/* Runs one thread's iterations, and collects their warnings apart, to merge them at the end. A warning may come for
 * every row, and would otherwise take a lock each time. */
static void run_collecting(void *arg, size_t thread)
{
    struct loop *l = arg;
    struct read_warnings own = {.ignores = l->warnings->ignores, .arg = l->warnings->arg};
    struct read_warnings *before = read_warnings_collect(&own);
    run(l, thread);
    read_warnings_collect(before);
    pthread_mutex_lock(&l->lock);
    read_warnings_merge(l->warnings, &own);
    pthread_mutex_unlock(&l->lock);
    read_warnings_close(&own);
}

enum status parallel_for(size_t wanted, size_t n, parallel_work *work, void *arg, struct error *err)
{
    struct loop l = {.work = work, .arg = arg, .n = n, .lock = PTHREAD_MUTEX_INITIALIZER, .err = err};
    struct threads *pool;
    size_t n_threads = parallel_threads(wanted, n);
    if (n_threads == 1) {
        const enum cpu_use before = cpu_account_switch(CPU_POOLED);
        run(&l, 0);
        cpu_account_switch(before);
        return l.status;
    }
    l.warnings = read_warnings_current();
    TRY(threads_create_up_to(n_threads, &pool, err));
    threads_run(pool, "loop", l.warnings ? run_collecting : run, &l);
    threads_destroy(pool);
    return l.status;
}
