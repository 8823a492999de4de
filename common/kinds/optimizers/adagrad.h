/* AdaGrad for a step of k base batches: a += (k g)^2, and then w -= lr k g / (sqrt(a) + eps). */
#ifndef MTPS_KINDS_OPTIMIZERS_ADAGRAD_H
#define MTPS_KINDS_OPTIMIZERS_ADAGRAD_H

#include <math.h>
#include <stddef.h>

#include "common/base/compiler.h"
#include "common/kinds/optimizer_step.h"
#include "common/math/tiny.h"

ALWAYS_INLINE void optimizer_adagrad(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                                     float *restrict a, UNUSED const float *second)
{
    const struct optim c = *o;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) {
        float sum = tiny_flush(c.batches * g[i]);
        a[i] += sum * sum;
        w[i] = tiny_flush(w[i] - c.lr * sum / (sqrtf(a[i]) + c.eps));
    }
}

#endif
