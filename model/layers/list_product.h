/* Products over the items of an example's list, as attention and transformer layers have them.
 * They have few rows, so training rounds their operands to bf16 only if they are large. */
#ifndef MTPS_MODEL_LAYERS_LIST_PRODUCT_H
#define MTPS_MODEL_LAYERS_LIST_PRODUCT_H

#include "common/math/bf16/bf16.h"

/* Whether multiplying so many items by a matrix [in, out] is large enough for bf16, if train.precision asks for
 * that. Smaller products stay in f32, so changing this rule changes the results of training. */
static inline bool list_product_is_large(size_t items, size_t in, size_t out)
{
    enum { LEAST_SIZE = 16, LEAST_WEIGHTS = 2048 };
    return items >= LEAST_SIZE && in >= LEAST_SIZE && out >= LEAST_SIZE && in * out >= LEAST_WEIGHTS;
}

/* Computes the matrix product `g` during training, for a right operand b that is not packed yet. It runs in f32 if
 * `bf16` is NULL. Otherwise it runs in bf16, after packing b into the scratch space[bf16_packed(g->k, g->n)]. */
static inline void list_product(const struct bf16_kernels *bf16, const struct gemm *g, void *space)
{
    if (bf16 == NULL) {
        gemm_run(g);
        return;
    }
    bf16_pack(g->b.trans, g->k, g->n, g->b.v, g->b.ld, space);
    bf16_run(bf16, g, (struct bf16_operands){.b = space});
}

#endif
