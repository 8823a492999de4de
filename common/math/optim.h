/* Optimisers as pure arithmetic: (weights, state, gradient) -> (weights, state).
 * The same code serves embedding rows and blocks of the dense vector. All
 * elementwise work gives the same bits in vector body and tail; factors that
 * depend on the update number are computed once per step, in double.
 *
 * The formulas are in common/kinds/optimizers.
 *
 * t counts all updates of the job, also for rows that a step did not touch
 * (lazy Adam: such rows keep their state). Weight decay is decoupled:
 * w -= lr decay w, before the step, and only for the dense part. L2 is for rows, and
 * part of the gradient that any optimiser receives: optim_add_l2.
 *
 * A step may stand for k base batches (optimizer_cfg.batches), and g is then their mean. Adam
 * takes sqrt(k) g and up to sqrt(k) lr, and the others take k g. Weight decay acts k times, and so does
 * beta2 with optimizer_cfg.rescales_beta2. The state means the same for every k. */
#ifndef MTPS_MATH_OPTIM_H
#define MTPS_MATH_OPTIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "common/kinds/optimizer.h"

/* State of one row (or of one dense float, dim 1): slots one after another. */
struct optim_layout {
    size_t n_slots;
    const char *name[OPTIM_MAX_SLOTS]; /* "accumulator"; "m", "v"; "z", "n" */
    size_t width[OPTIM_MAX_SLOTS];     /* floats: dim, or 1 (rowwise_adagrad) */
    size_t floats;                     /* sum of the widths */
};
struct optim_layout optim_layout(enum optimizer_kind kind, size_t dim);

/* What a fresh slot holds: initial_accumulator for adagrad, else zero. */
float optim_initial_state(const struct optimizer_cfg *cfg);

/* lr: from optim_lr. t: number of this update, from 1. */
struct optim optim_make(const struct optimizer_cfg *cfg, double lr, uint64_t t);
bool optim_equal(const struct optim *a, const struct optim *b);

/* One row: w[dim], state[layout.floats], gradient g[dim]. */
void optim_row(const struct optim *o, size_t dim, const float *g, float *w, float *state);

/* optim_row() for n rows with the gradients g[n, dim]. rows[i] has the weights and then the
 * state; NULL is left out. */
void optim_rows(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows);

/* Whether none of g[n] is infinite or NaN, which would stay in the weights for good. */
bool optim_is_finite(size_t n, const float *g);

/* Lazy Adam skips the base batches without an id, so a row's k is only that share of them. */
static inline bool optim_differs_by_id(const struct optim *o)
{
    return o->batches != 1 && optimizer_entries[o->kind]->adapts_to_id;
}
struct optim optim_for_id(const struct optim *o, float share);

/* x = g + l2 w, the gradient of the loss + l2 |w|^2 / 2. x[dim] is g or apart from it. */
void optim_add_l2(float l2, size_t dim, const float *g, const float *w, float *x);

/* n dense floats; slots[s][n] are separate arrays (NULL beyond the layout of dim
 * 1; rowwise_adagrad keeps one float per float here, so it is adagrad).
 * decay[n]: 1 where weight decay applies, 0 elsewhere; NULL = nowhere. */
void optim_dense(const struct optim *o, size_t n, const float *g, float *w,
                 float *const slots[OPTIM_MAX_SLOTS], const float *decay);

/* Learning rate of update number `update` (from 0): linear warm-up over
 * warmup_steps updates, then constant, cosine down to decay_floor * lr at `total`
 * updates, or times decay_factor every decay_every updates, but at least decay_floor * lr. */
double optim_lr(const struct schedule_cfg *schedule, double lr, uint64_t update,
                uint64_t total);

#endif
