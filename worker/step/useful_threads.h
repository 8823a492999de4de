/* The numbers of threads that a training step has work for. Waking more would take longer than they
 * save. No result depends on these numbers. */
#ifndef MTPS_WORKER_STEP_USEFUL_THREADS_H
#define MTPS_WORKER_STEP_USEFUL_THREADS_H

#include "worker/session/session.h"

/* Up to so many threads always count as useful, however small the step. So few cost little to wake, and they also
 * speed up loading and saving the tables. */
enum { LEAST_WORKER_THREADS = 16, LEAST_SERVER_THREADS = 8 };

/* Returns the useful threads of a worker that has so many lanes. The session has its model. */
size_t useful_worker_threads(const struct session *s, size_t n_lanes);
/* Returns the useful threads of each server in a job with batches of so many examples. */
size_t useful_server_threads(const struct session *s, size_t batch_size, size_t n_workers, size_t n_servers);

#endif
