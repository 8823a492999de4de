/* AdaGrad with one accumulator for each row, for a step of k base batches: a += the mean of (k g)^2 over the row,
 * and then w -= lr k g / (sqrt(a) + eps). */
#ifndef MTPS_KINDS_OPTIMIZERS_ROWWISE_ADAGRAD_H
#define MTPS_KINDS_OPTIMIZERS_ROWWISE_ADAGRAD_H

#include <math.h>
#include <stddef.h>

#include "common/base/compiler.h"
#include "common/kinds/optimizer_step.h"
#include "common/math/tiny.h"

/* Returns the mean square of g[n]. It keeps eight partial sums, by index mod 8, and joins them as a tree, so the
 * order of additions depends on n alone. */
ALWAYS_INLINE float rowwise_mean_square(size_t n, const float *g)
{
    float s[8] = {0};
    const size_t whole = n / 8 * 8;
    for (size_t i = 0; i < whole; i += 8) {
        AS_VECTORS
        for (size_t j = 0; j < 8; j++) s[j] += tiny_flush(g[i + j]) * tiny_flush(g[i + j]);
    }
    AS_VECTORS
    for (size_t i = whole; i < n; i++) s[i - whole] += tiny_flush(g[i]) * tiny_flush(g[i]);
    for (size_t half = 4; half; half /= 2)
        for (size_t i = 0; i < half; i++) s[i] += s[i + half];
    return s[0] / (float)n;
}

ALWAYS_INLINE void optimizer_rowwise_adagrad(const struct optim *o, size_t n, const float *restrict g,
                                             float *restrict w, float *a, UNUSED const float *second)
{
    *a = tiny_flush_state(*a + o->batches * o->batches * rowwise_mean_square(n, g));
    const float lr = o->batches * o->lr / (sqrtf(*a) + o->eps);
    AS_VECTORS
    for (size_t i = 0; i < n; i++) w[i] = tiny_flush(w[i] - lr * tiny_flush(g[i]));
}

#endif
