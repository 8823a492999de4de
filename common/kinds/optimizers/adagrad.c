/* AdaGrad for a step of k base batches: a += (k g)^2, and then w -= lr k g / (sqrt(a) + eps). */
#include <math.h>

#include "common/kinds/optimizer_parts.h"

static const struct option table_keys[] = {LR("0.1"), ACCUMULATOR("1e-7"), EPS("1e-10")};
static const struct option network_keys[] = {LR("0.01"), ACCUMULATOR("0.1"), EPS("1e-10"), WEIGHT_DECAY};

ALWAYS_INLINE void adagrad(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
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

OPTIMIZER_KERNELS(adagrad)

const struct optimizer_entry optimizer_entry_adagrad = {
    .tables = {.help = "AdaGrad, with one accumulator per weight.",
               .keys = {ROWS(table_keys)},
               .allows_auto_batch = true},
    .network = {.help = "AdaGrad, with one accumulator per weight.", .keys = {ROWS(network_keys)}},
    .update = update,
    .update_rows = update_rows,
    .slots = {{"accumulator", .has_squares = true}},
    .has_accumulator = true,
};
