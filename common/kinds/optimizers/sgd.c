/* SGD for a step of k base batches: w -= lr k g */
#include "common/kinds/optimizer_parts.h"

static const struct option table_keys[] = {LR("0.1")};
static const struct option network_keys[] = {LR("0.01"), WEIGHT_DECAY};

ALWAYS_INLINE void sgd(const struct optim *o, size_t n, const float *restrict g, float *restrict w,
                       UNUSED const float *first, UNUSED const float *second)
{
    const float lr = o->batches * o->lr;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) w[i] = tiny_flush(w[i] - lr * tiny_flush(g[i]));
}

OPTIMIZER_KERNELS(sgd)

const struct optimizer_entry optimizer_entry_sgd = {
    .tables = {.help = "Stochastic gradient descent. It needs no optimiser state.", .keys = {ROWS(table_keys)}},
    .network = {.help = "Stochastic gradient descent.", .keys = {ROWS(network_keys)}},
    .update = update,
    .update_rows = update_rows,
    .is_sgd = true,
};
