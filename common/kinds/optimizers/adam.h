/* The Adam optimiser. Update t changes a weight w with the gradient g as follows:
 *
 * m = b1 m + (1 - b1) g
 * v = b2 v + (1 - b2) g^2
 * w -= lr / (1 - b1^t) m / (sqrt(v) / sqrt(1 - b2^t) + eps)
 *
 * If the batch is k times the base batch, g is multiplied by sqrt(k), and lr by up to sqrt(k). */
#ifndef MTPS_KINDS_OPTIMIZERS_ADAM_H
#define MTPS_KINDS_OPTIMIZERS_ADAM_H

#include <math.h>
#include <stddef.h>

#include "common/base/compiler.h"
#include "common/kinds/optimizer_step.h"
#include "common/math/tiny.h"

ALWAYS_INLINE void optimizer_adam(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                                  float *restrict m, float *restrict v)
{
    const struct optim c = *o;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) {
        const float x = tiny_flush(g[i]);
        m[i] = tiny_flush(c.beta1 * m[i] + c.one_minus_beta1 * x);
        v[i] = tiny_flush_state(c.beta2 * v[i] + c.one_minus_beta2 * (x * x));
        w[i] = tiny_flush(w[i] - c.lr * m[i] / (sqrtf(v[i]) * c.root_scale + c.eps));
    }
}

#endif
