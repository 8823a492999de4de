/* Steps in which workers sleep instead of computing the model. Batches, keys, messages, tables
 * and optimisers are real, so a few cores show how servers and the network behave under many
 * workers. */
#ifndef MTPS_WORKER_BENCH_BENCH_CLUSTER_H
#define MTPS_WORKER_BENCH_BENCH_CLUSTER_H

#include "worker/bench/bench.h"

/* Measures so many steps, after some that warm up and may move buckets; in each this worker
 * sleeps for compute_s. Collective over the workers of a job of several ranks. *result (leader):
 * {"name": "cluster", "workers", "step_ms", "samples_per_s", "worker_resident", "advice"} and the
 * keys of waits_json. */
enum status bench_cluster(const struct bench_spec *spec, uint64_t steps, double compute_s,
                          json_t **result, struct error *err) MUST_USE;

#endif
