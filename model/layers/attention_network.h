/* The network of DIN (Zhou et al. 2018, sec. 4.3) over a block of examples, forward and backward.
 * With e_j the items of an example and q its target,
 *
 *   a_j = MLP([e_j, q, e_j - q, e_j q])        pooled = sum_j a_j e_j
 *
 * The a_j get no softmax, so the result also tells how many items fit the target. An item with a
 * weight of its own counts a_j times that weight, and an empty list gives zeros. An example's bits do
 * not depend on the others. */
#ifndef MTPS_MODEL_LAYERS_ATTENTION_NETWORK_H
#define MTPS_MODEL_LAYERS_ATTENTION_NETWORK_H

#include "model/layers/layers.h"
#include "model/net.h"

/* Returns the range of the network's parameters, which lie together from the first layer's weights on. */
static inline struct range attention_mlp_params(const struct attention_mlp *mlp)
{
    return (struct range){mlp->layers[0].w, mlp->layers[mlp->n_layers - 1].b + 1};
}

/* One thread's scratch. It is laid out in attention_network_floats() zeroed floats of the caller. */
struct attention_network;
size_t attention_network_floats(const struct attention_mlp *mlp);
struct attention_network *attention_network_in(const struct attention_mlp *mlp, float *memory);

/* Sets the attention network's weights for the calls that follow. They must not change in between. Unless bf16 is
 * NULL, training multiplies with these kernels where the products are large (list_product.h). */
void attention_network_prepare(struct attention_network *t, const float *params, enum product kind,
                               const struct bf16_kernels *bf16, bool backward);
/* Sets the weights for scoring that evaluates the attention's formula term by term as written, which takes about
 * twice as long. Stored models with `pool: attention` need it, because the faster order of sums moves their scores
 * by more than 1e-6. */
void attention_network_prepare_as_written(struct attention_network *t, const float *params);

/* The lists of up to NET_BLOCK examples. Items and targets have mlp->dim floats. */
struct attention_lists {
    size_t n;
    struct attention_list {
        size_t length;
        const float *target;
        const float *factors; /* [length] the items' weights from the data, which multiply the attention; or NULL */
        float *item_grads;    /* [length, dim] the items' gradients, for the backward pass */
    } of[NET_BLOCK];
    /* Copies some items of an example into rows with stride ld. */
    void (*read)(const void *arg, size_t example, struct range items, float *to, size_t ld);
    const void *arg;
};

/* Computes pooled[n, dim] with row stride ld. */
void attention_network_forward(struct attention_network *t, const struct attention_lists *lists, float *pooled,
                               size_t ld);

struct attention_grads {
    const float *pooled; /* [n, dim] the gradient of the pooled vectors, with row stride ld */
    size_t ld;
    /* Add to the items' gradients instead of overwriting them; `targets` and `params` are always overwritten. */
    bool adds_to_items;
    float *targets; /* [n, dim] the gradients of the attention targets */
    float *params;  /* gradients of attention_mlp_params(), summed over the examples */
};

void attention_network_backward(struct attention_network *t, const struct attention_lists *lists,
                                const struct attention_grads *d);

#endif
