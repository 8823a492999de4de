/* The processor time of a training step by phase (common/base/threads.h). It tells how long
 * the step would take with a core for every thread, on a machine that has fewer. */
#ifndef MTPS_WORKER_BENCH_BENCH_PHASES_H
#define MTPS_WORKER_BENCH_BENCH_PHASES_H

#include <jansson.h>

#include "worker/step/trainer.h"

/* The assumed cost of a barrier, in seconds. */
#define BENCH_BARRIER_S 5e-6

/* The times of a step's phases. All figures are for one step. */
struct step_phases {
    struct threads_account account; /* the threads' processor times, summed over `steps` steps */
    size_t steps;
    double total_s;    /* processor time of all threads, and the serial time */
    double critical_s; /* the critical path: each phase's busiest thread, plus the serial time */
    double barriers;
};

/* Trains for `rounds` rounds of a few steps, and keeps the round whose critical path is the
 * median. Collective over the workers. */
enum status bench_phases(struct trainer *t, struct threads *threads, size_t rounds, struct step_phases *out,
                         struct error *err) MUST_USE;

/* Returns the times as JSON, or NULL without memory: {"total_us", "critical_path_us", "barriers", "serial_us",
 * "predicted_us", "phases": [{"name", "total_us", "busiest_us", "barriers"}]}. */
json_t *bench_phases_json(const struct step_phases *p);

#endif
