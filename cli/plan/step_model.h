/* How long a step takes on several hosts with a worker each, from what it costs on one.
 * Arithmetic alone; docs/scaling.md has the equations, and how well they hold. */
#ifndef MTPS_CLI_PLAN_STEP_MODEL_H
#define MTPS_CLI_PLAN_STEP_MODEL_H

#include <stdbool.h>
#include <stddef.h>

/* Of one worker's share of a batch. */
struct step_cost {
    double lane_s;  /* batch, model and sums of one lane on one core */
    double apply_s; /* optimisers on one core: the whole dense part, and these rows */
    double spread;  /* standard deviation of the time of computing, over that time */
    double byte_s;  /* copying a byte that is in no cache */
    double params;  /* dense floats */
    double keys, row_floats; /* distinct keys, and the floats of their rows */
};

struct step_setup {
    size_t hosts, cores, servers, lanes;
    double bytes_per_s, latency_s; /* of a host's link, each way */
    size_t staleness;              /* of both rows and the dense part */
    double fresh;                  /* share of the steps that have none */
    bool bf16;
    bool placed,
        rows_late; /* for advice: servers are held to some hosts; rows alone are stale */
};

/* Seconds. */
struct step_time {
    double compute, serve, copy; /* of a host's processors */
    double slowest; /* by which the slowest host of a step exceeds the mean */
    double wire;    /* on the busiest link, there and back */
    double step;
};

struct step_time step_model(const struct step_cost *c, const struct step_setup *s);

/* The same model with so many times the rows in each lane. An upper bound: ids repeat more in
 * larger batches. */
struct step_cost step_cost_scaled(const struct step_cost *c, double rows);

#endif
