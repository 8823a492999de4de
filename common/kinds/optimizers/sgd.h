/* SGD for a step of k base batches: w -= lr k g */
#ifndef MTPS_KINDS_OPTIMIZERS_SGD_H
#define MTPS_KINDS_OPTIMIZERS_SGD_H

#include <stddef.h>

#include "common/base/compiler.h"
#include "common/kinds/optimizer_step.h"
#include "common/math/tiny.h"

ALWAYS_INLINE void optimizer_sgd(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                                 UNUSED const float *first, UNUSED const float *second)
{
    const float lr = o->batches * o->lr;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) w[i] = tiny_flush(w[i] - lr * tiny_flush(g[i]));
}

#endif
