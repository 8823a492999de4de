#include "worker/step/useful_threads.h"

#include <math.h>

#include "common/base/partition.h"

/* The amounts of a step's work that justify one more thread. Each keeps a thread busy for 50 to 150 microseconds. */
enum {
    THREAD_PRODUCTS = 2 << 20, /* multiply-adds, estimated as examples times dense parameters */
    THREAD_PARAMS = 32 << 10,  /* dense parameters to pack, sum or update */
    WORKER_KEYS = 512,
    SERVER_KEYS = 2048
};

/* Estimates the cost of the embeddings for one example, in keys: a lane's distinct keys divided by its examples.
 * Each key counts once, plus once for every FLOATS_PER_KEY floats in its embedding rows. */
static double keys_per_example(const struct session *s)
{
    enum { FLOATS_PER_KEY = 32 };
    double keys = 0;
    for (size_t i = 0; i < s->schema->n_ids; i++) {
        const size_t source = s->schema->features[s->schema->plan->ids[i]].table;
        const size_t floats = s->tables->floats_of_id[source];
        keys += fit_distinct_share(s->fit, i) * (1 + (double)floats / FLOATS_PER_KEY);
    }
    return keys;
}

/* Counts a worker's useful threads. The phases of a step divide examples, parameters or keys, and the phase with the
 * most work decides. */
size_t useful_worker_threads(const struct session *s, size_t n_lanes)
{
    if (s->items) return SIZE_MAX; /* retrieval can use any number of threads, to score its negative items */
    const double rows = (double)session_lane_rows(s->spec.settings);
    const double params = (double)model_n_params(s->model);
    const double by_params = fmax(rows * params / THREAD_PRODUCTS, params / THREAD_PARAMS);
    const double by_keys = rows * keys_per_example(s) / WORKER_KEYS;
    const double of_lane = ceil(fmax(rows / MODEL_THREAD_ROWS, fmax(by_params, by_keys)));
    return (size_t)fmax(of_lane * (double)n_lanes, LEAST_WORKER_THREADS);
}

size_t useful_server_threads(const struct session *s, size_t batch_size, size_t n_workers, size_t n_servers)
{
    const double by_params = (double)(n_workers * model_n_params(s->model)) / THREAD_PARAMS;
    const double by_keys = (double)batch_size * keys_per_example(s) / SERVER_KEYS;
    /* Each server thread needs at least one hash bucket of keys to itself. */
    const double of_job = fmin(by_params + by_keys, N_BUCKETS);
    return (size_t)fmax(of_job / (double)n_servers, LEAST_SERVER_THREADS);
}
