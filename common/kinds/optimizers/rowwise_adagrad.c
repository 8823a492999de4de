/* AdaGrad with one accumulator for each row, for a step of k base batches: a += the mean of (k g)^2 over the row,
 * and then w -= lr k g / (sqrt(a) + eps). */
#include <math.h>
#include <string.h>

#include "common/kinds/optimizer_parts.h"

extern const struct optimizer_entry optimizer_entry_adagrad;

static const struct option table_keys[] = {LR("0.1"), ACCUMULATOR("1e-7"), EPS("1e-10")};

/* Returns the mean square of g[n]. It keeps eight partial sums, by index mod 8, and joins them as a tree, so the
 * order of additions depends on n alone. */
ALWAYS_INLINE float mean_square(size_t n, const float *g)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    v8 sums = {0};
    size_t whole = n / 8 * 8;
    for (size_t i = 0; i < whole; i += 8) {
        float x[8];
        AS_VECTORS
        for (size_t j = 0; j < 8; j++) x[j] = tiny_flush(g[i + j]);
        sums += *(const v8 *)x * *(const v8 *)x;
    }
    float s[8];
    memcpy(s, &sums, sizeof s);
    AS_VECTORS
    for (size_t i = whole; i < n; i++) s[i - whole] += tiny_flush(g[i]) * tiny_flush(g[i]);
    for (size_t half = 4; half; half /= 2)
        for (size_t i = 0; i < half; i++) s[i] += s[i + half];
    return s[0] / (float)n;
}

ALWAYS_INLINE void rowwise_adagrad(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                                   float *a, UNUSED const float *second)
{
    *a = tiny_flush_state(*a + o->batches * o->batches * mean_square(n, g));
    const float lr = o->batches * o->lr / (sqrtf(*a) + o->eps);
    AS_VECTORS
    for (size_t i = 0; i < n; i++) w[i] = tiny_flush(w[i] - lr * tiny_flush(g[i]));
}

OPTIMIZER_KERNELS(rowwise_adagrad)

const struct optimizer_entry optimizer_entry_rowwise_adagrad = {
    .tables = {.help = "AdaGrad with one accumulator per embedding row, which sums the row's "
                       "mean squared gradient.",
               .keys = {ROWS(table_keys)},
               .allows_auto_batch = true},
    .update = update,
    .update_rows = update_rows,
    .slots = {{"accumulator", .has_squares = true}},
    .has_accumulator = true,
    .rowwise_of = &optimizer_entry_adagrad,
};
