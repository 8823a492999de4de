/* Which updates a step computes with (train.staleness), a function of the step alone: so the model
 * is the same on every layout, and nobody has to ask who is how far.
 *
 *   step             0 1 ... F   F + 1   F + 2   F + 3       F fresh steps, then updates come
 *   its updates      0 1 ... F   F       F + 1   F + 2       late, here by one
 *
 * "Updates v" are those of the steps before v. */
#ifndef MTPS_WORKER_STEP_STALENESS_H
#define MTPS_WORKER_STEP_STALENESS_H

#include "common/config/settings.h"

struct stale {
    uint64_t rows, network; /* updates that rows and the dense part lack */
    uint64_t fresh;         /* steps that lack none */
};

static inline struct stale stale_of(const struct train_cfg *t)
{
    return (struct stale){t->staleness, t->network_staleness, t->fresh_steps};
}

static inline uint64_t stale_updates(uint64_t step, uint64_t lack, uint64_t fresh)
{
    if (step <= fresh) return step;
    return step - fresh < lack ? fresh : step - lack;
}

/* Answers that are in use or on their way at a time. */
static inline size_t stale_depth(const struct stale *s)
{
    uint64_t most = s->rows > s->network ? s->rows : s->network;
    return most ? (size_t)most + 2 : 1;
}

#endif
