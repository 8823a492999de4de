/* A loop whose iterations run on several threads, for work that is long compared with
 * starting a thread. The step loop has the pool of threads.h instead. */
#ifndef MTPS_BASE_PARALLEL_H
#define MTPS_BASE_PARALLEL_H

#include <stddef.h>

#include "common/base/status.h"

/* The number of threads that parallel_for() uses for n iterations. `wanted` 0 stands for
 * all cores that the process may use. */
size_t parallel_threads(size_t wanted, size_t n);

typedef enum status parallel_work(void *arg, size_t thread, size_t i, struct error *err);
/* Calls work for i = 0 .. n - 1, starting them in this order. The caller is thread 0. After
 * a failure no further iteration starts, and the failure with the lowest i is returned. */
enum status parallel_for(size_t wanted, size_t n, parallel_work *work, void *arg, struct error *err) MUST_USE;

/* A parallel loop and its number of threads, which a caller passes to the scoring library. That library must never
 * start threads by itself, so it does not link parallel_for(). If the struct is all zero, loops run on the calling
 * thread. */
struct lent_threads {
    size_t n;
    enum status (*loop)(size_t, size_t, parallel_work *, void *, struct error *);
};
#define LEND_THREADS(n) ((struct lent_threads){n, parallel_for})

static inline enum status parallel_on(struct lent_threads threads, size_t n, parallel_work *work, void *arg,
                                      struct error *err)
{
    if (threads.n > 1) return threads.loop(threads.n, n, work, arg, err);
    for (size_t i = 0; i < n; i++) TRY(work(arg, 0, i, err));
    return ST_OK;
}

#endif
