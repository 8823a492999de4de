/* The time that a worker spends in each stage of its steps. The trainer measures it;
 * reports and benchmarks read it. */
#ifndef MTPS_WORKER_STEP_STAGE_TIMES_H
#define MTPS_WORKER_STEP_STAGE_TIMES_H

/* The seconds that the worker's busiest thread has spent in each stage of the training steps. */
struct stage_times {
    double read;  /* waiting for examples from the prepared file */
    double keys;  /* building batches, finding distinct keys, summing lanes' gradients */
    double wait;  /* waiting for the servers' replies */
    double model; /* forward and backward passes */
    double apply; /* optimisers, when the server is in this process */
};

#endif
