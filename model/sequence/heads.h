/* Scaled dot-product attention with several heads (Vaswani et al. 2017, sec. 3.2), for one example.
 * Each head has width / heads of the columns, and computes
 *
 *   result = softmax(q k^T / sqrt(width / heads)) v
 *
 * A query's bits depend neither on the other queries nor on the processor. */
#ifndef MTPS_MODEL_SEQUENCE_HEADS_H
#define MTPS_MODEL_SEQUENCE_HEADS_H

#include <stdbool.h>
#include <stddef.h>

struct heads {
    size_t width, n_heads;
    size_t n_queries, n_keys; /* both are at least 1 */
    bool causal;              /* query i attends only to keys i and later; sequences have the newest item first */
    const float *q;           /* [n_queries, width] */
    const float *k, *v;       /* [n_keys, width] the keys and the values, with row stride ld */
    size_t ld;
    float *scratch; /* [heads_scratch()] */
};

/* The floats of scratch for up to so many keys. */
size_t heads_scratch(size_t width, size_t n_keys);

/* Computes result[n_queries, width]. */
void heads_forward(const struct heads *h, float *result);

/* The gradients of the result and of q, k and v. Each has the shape and the row stride of its value. */
struct heads_grads {
    const float *result;
    float *q, *k, *v;
};

/* The backward pass of the attention: overwrites the gradients of q, k and v in d. It recomputes the attention
 * weights. */
void heads_backward(const struct heads *h, const struct heads_grads *d);

#endif
