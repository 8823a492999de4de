/* Predicts the time of a step on several hosts, with one worker each, from the costs
 * measured on one host. docs/internals/step.md has the equations and their accuracy.
 * tests/bench/scaling/large_hosts.py applies the limits of a stale network to the times of real ranks. */
#ifndef MTPS_CLI_PLAN_STEP_MODEL_H
#define MTPS_CLI_PLAN_STEP_MODEL_H

#include <stdbool.h>
#include <stddef.h>

/* The cost of the busiest worker's share of a batch. Times are in seconds. */
struct step_cost {
    double compute_s; /* on a host's cores: batch building, model and gradient sums */
    /* The parts of compute_s that need no dense parameters, as means over all steps. keys_s is for keys and for
     * summing the gradients of embedding rows. build_s is for building batches, which only the fraction `building`
     * of the steps does. */
    double keys_s, build_s, building;
    double apply_s;          /* the optimizers on one core: all dense parameters, and this worker's rows */
    double apply_path_s;     /* the time of the optimizers' work on all cores of a host */
    double spread;           /* standard deviation of the compute time, relative to that time */
    double byte_s;           /* seconds for copying a byte that is in no cache */
    double params;           /* the number of dense parameters */
    double keys, row_floats; /* distinct keys, and the floats of their rows */
    double shares;           /* all lanes, as a multiple of this worker's lanes */
    double parts, all_parts; /* dense gradients that this worker sends, and that all do */
};

struct step_setup {
    size_t hosts, cores;
    size_t servers, server_threads;
    double bytes_per_s, latency_s; /* the bandwidth and latency of a host's link, each way */
    size_t staleness;              /* of both the embedding rows and the dense part */
    double synchronous;            /* fraction of steps that run synchronously */
    bool stale_rows;               /* with a staleness of 0, dense and embedding gradients then travel apart */
    bool bf16;
};

/* The parts of a step's time, in seconds. With staleness they overlap. */
struct step_time {
    double compute, serve; /* seconds on the threads of a worker, and of a server */
    double copy;           /* processor time of worker and server in MPI and the kernel */
    double slowest;        /* wait for the slowest host, beyond the mean */
    double wire;           /* round trip on the busiest link */
    double step;
};

struct step_time step_model(const struct step_cost *c, const struct step_setup *s);

/* The cost of an evaluation. A worker scores a *round* of rows on all its threads, after one pull. */
struct scoring_cost {
    double threads, round_rows;
    double server_threads; /* all threads that a server starts, not only those of a step */
    double byte_s;         /* seconds for copying a byte that is in no cache */
    /* The remaining members are for one row. */
    double compute_s;        /* seconds on one core for reading, look-ups and the forward pass */
    double scores;           /* a row's scores that get metrics */
    double block_keys;       /* keys that are distinct in one thread's block of rows */
    double keys, row_floats; /* keys that are distinct in one pull, and the floats of their embedding rows */
};

/* The seconds that each row adds to an evaluation on all hosts. */
double scoring_model(const struct scoring_cost *c, const struct step_setup *s);

#endif
