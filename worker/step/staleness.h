/* Decides which updates a step sees (train.staleness). That depends on the step number
 * alone, so the model is the same on every cluster layout and no rank has to ask how far
 * the others are.
 *
 * "Version v" is the parameters after the updates of all steps before v. With W
 * synchronous warm-up steps and a staleness of 1:
 *
 *   step      0 1 ... W   W + 1   W + 2   W + 3
 *   version   0 1 ... W   W       W + 1   W + 2 */
#ifndef MTPS_WORKER_STEP_STALENESS_H
#define MTPS_WORKER_STEP_STALENESS_H

#include "common/config/shape.h"

struct staleness {
    uint64_t rows, network; /* the lag of embedding rows and of dense parameters */
    uint64_t warmup;        /* synchronous steps at the start (train.fresh_steps) */
};

static inline struct staleness staleness_of(const struct train_cfg *t)
{
    return (struct staleness){t->staleness, t->network_staleness, shape_fresh_steps(t)};
}

/* Returns how many steps' updates are included in the parameters that a step computes with. */
static inline uint64_t staleness_version(uint64_t step, uint64_t lag, uint64_t warmup)
{
    if (step <= warmup) return step;
    return step - warmup < lag ? warmup : step - lag;
}

/* Whether a step's message travels in two halves (common/net/step_halves.h), which lets stale embedding rows travel
 * during the next step. That doubles the messages, so it pays only for a raised batch, or if a large network hides
 * the time of a link between hosts. It never changes the model. */
static inline bool staleness_sends_halves(struct run_shape shape, size_t n_params, size_t n_workers, bool spans_hosts)
{
    const double least_products = 0x1p25; /* of a worker's step; about a millisecond on one core */
    const double products = (double)n_params * (double)shape.batch / (double)n_workers;
    if (!shape.staleness || shape.network_staleness) return false;
    return shape.batch > shape.base || (spans_hosts && products >= least_products);
}

/* Returns how many of a server's replies with parameters a worker may be using or awaiting at one time. */
static inline size_t staleness_depth(const struct staleness *s)
{
    uint64_t most = s->rows > s->network ? s->rows : s->network;
    return most ? (size_t)most + 2 : 1;
}

#endif
