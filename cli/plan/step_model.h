/* Predicts the time of a step on several hosts, with one worker each, from the costs measured on one host.
 * docs/internals/step.md has the equations and their accuracy. tests/bench/scaling/large_hosts.py applies the same
 * bounds for steps with staleness to times measured on real ranks. */
#ifndef MTPS_CLI_PLAN_STEP_MODEL_H
#define MTPS_CLI_PLAN_STEP_MODEL_H

#include <stdbool.h>
#include <stddef.h>

/* The cost of the busiest worker's share of a batch. Times are in seconds. */
struct step_cost {
    double compute_s; /* on a host's cores: batch building, model and gradient sums */
    /* The parts of compute_s, in seconds, that a worker can do while it waits for the dense parameters. keys_s is
     * the handling of embedding keys and their gradients, and build_s the building of batches. Both are means over
     * all steps. `building` is the fraction of the steps in which batches are built. */
    double keys_s, build_s, building;
    double apply_s;          /* one core's seconds to update all dense parameters and this worker's embedding rows */
    double apply_path_s;     /* the time of the optimizers' work on all cores of a host */
    double spread;           /* standard deviation of the compute time, relative to that time */
    double byte_s;           /* seconds for copying a byte that is in no cache */
    double params;           /* the number of dense parameters */
    double keys, row_floats; /* distinct keys, and the floats of their rows */
    double shares; /* all lanes / this worker's lanes; times `keys` or `row_floats`, it gives the whole job's number */
    double parts, all_parts; /* partial sums of the dense gradient sent in a step: by this worker, and by all */
};

struct step_setup {
    size_t hosts, cores;
    size_t servers, server_threads;
    double bytes_per_s, latency_s; /* the bandwidth and latency of a host's link, each way */
    size_t staleness;              /* updates by which both the embedding rows and the dense parameters lag */
    double synchronous;            /* fraction of steps that run synchronously */
    bool halves;                   /* stale embedding rows travel apart from the dense part, which does not lag */
    bool bf16;
};

/* The parts of a step's time, in seconds. With staleness they overlap. */
struct step_time {
    double compute, serve; /* a worker's time to compute its gradients, and a server's time to apply them */
    double copy;           /* processor time of worker and server in MPI and the kernel */
    double slowest;        /* wait for the slowest host, beyond the mean */
    double wire;           /* round trip on the busiest link */
    double step;
};

struct step_time step_model(const struct step_cost *c, const struct step_setup *s);

/* The measured cost of an evaluation. It runs in rounds: a worker pulls the embeddings for `round_rows` examples at
 * once, and then scores them on all its threads. */
struct scoring_cost {
    double threads, round_rows;
    double server_threads; /* the threads that a server has for look-ups; training may use fewer */
    double byte_s;         /* seconds for copying a byte that is in no cache */
    /* The remaining members are costs and counts per scored row. */
    double compute_s;        /* seconds on one core for reading, look-ups and the forward pass */
    double scores;           /* the number of scores per row for which metrics are computed */
    double block_keys;       /* keys that are distinct in one thread's block of rows */
    double keys, row_floats; /* keys that are distinct in one pull, and the floats of their embedding rows */
};

/* The seconds that each row adds to an evaluation on all hosts. */
double scoring_model(const struct scoring_cost *c, const struct step_setup *s);

#endif
