/* The coefficients of an optimiser's step, and the arithmetic around its loop (optimizers/NAME.h). The CPU and the card
 * both compile this file. common/math/optim.h explains the base batches. */
#ifndef MTPS_KINDS_OPTIMIZER_STEP_H
#define MTPS_KINDS_OPTIMIZER_STEP_H

#include <math.h>
#include <stdint.h>

#include "common/base/compiler.h"

enum { OPTIM_MAX_SLOTS = 2 };

/* An optimiser's coefficients for one step. optim_make() sets kind, lr, eps, batches and shrink, and the optimiser's
 * own `prepare` function sets what else its update reads. */
struct optim {
    int kind; /* an enum optimizer_kind */
    float lr; /* the step's learning rate; for adam, divided by 1 - beta1^t */
    float eps;
    float batches; /* k = batch size / base batch size */
    float rise;    /* adam: the factor by which a larger batch has raised lr */
    float beta1, beta2, one_minus_beta1, one_minus_beta2;
    float root_scale;   /* adam: 1 / sqrt(1 - beta2^t) */
    float beta, l1, l2; /* ftrl: l1 and l2 times lr */
    float shrink;       /* lr * weight_decay */
};

/* Put this before a loop over a row. Unrolled for a narrow width, the loop would not become vector code. */
#define AS_VECTORS _Pragma("GCC unroll 1")

/* Returns x^n by multiplications only, so the bits depend on no library. */
static inline double scalar_power(double x, uint64_t n)
{
    double y = 1.0;
    for (; n; n >>= 1) {
        if (n & 1) y *= x;
        x *= x;
    }
    return y;
}

/* The expected share of a step's base batches that have an id which occurs `count` times in the
 * step. Each of them would add l2 once, so this is its factor. It is 1 at the base batch. */
static inline float optim_share_with_id(const struct optim *o, uint32_t count)
{
    const double k = (double)o->batches;
    if (count <= 1) return 1 / o->batches;
    return k <= 1 ? 1 : (float)(1 - scalar_power(1 - 1 / k, count));
}

/* Adapts lazy Adam's coefficients to the embedding row of an id that occurs in this share of a step's base batches. */
static inline void optim_adapt_to_id(struct optim *o, float share)
{
    o->lr *= sqrtf(o->batches * share) / o->rise;
    o->one_minus_beta1 /= sqrtf(share);
    o->one_minus_beta2 /= share;
}

/* Returns the gradient g of the weight w, with that of the penalty l2 w^2 / 2. */
ALWAYS_INLINE float optim_with_l2(float l2, float g, float w)
{
    return g + l2 * w;
}

/* Returns w after decoupled weight decay. `mask` is 1 where the decay applies, and 0 elsewhere. */
ALWAYS_INLINE float optim_decayed(float shrink, float mask, float w)
{
    return w - shrink * mask * w;
}

#endif
