/* FTRL-Proximal (McMahan et al. 2013, algorithm 1). In a step of k base batches, g is k times the mean gradient:
 *
 *   n += g^2
 *   z += lr g - (sqrt(n) - sqrt(n before)) w
 *   w = -sign(z) max(|z| - lr l1, 0) / (beta + sqrt(n) + lr l2)
 *
 * This z is the paper's z times lr. So a schedule may change lr, and with l1 = l2 = 0 the rule is Adagrad. A weight
 * that has had no gradient yet (n = z = 0) starts from z = -beta w, so that its initial value is not lost
 * (docs/internals/reasons.md). */
#ifndef MTPS_KINDS_OPTIMIZERS_FTRL_H
#define MTPS_KINDS_OPTIMIZERS_FTRL_H

#include <math.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/compiler.h"
#include "common/kinds/optimizer_step.h"
#include "common/math/tiny.h"

ALWAYS_INLINE void optimizer_ftrl(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                                  float *restrict z, float *restrict a)
{
    const struct optim c = *o;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) {
        float before = sqrtf(a[i]), sum = tiny_flush(c.batches * g[i]);
        bool fresh = (a[i] == 0.0f) & (z[i] == 0.0f);
        a[i] += sum * sum;
        float root = sqrtf(a[i]);
        float stand = fresh ? -c.beta * w[i] : z[i];
        z[i] = tiny_flush_state(stand + (c.lr * sum - (root - before) * w[i]));
        float excess = fabsf(z[i]) - c.l1;
        excess = excess > 0.0f ? excess : 0.0f;
        w[i] = tiny_flush(-copysignf(excess, z[i]) / (c.beta + root + c.l2));
    }
}

#endif
