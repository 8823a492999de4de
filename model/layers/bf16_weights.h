/* Products on bf16: the weights of a step, or of a model that is scored, rounded and packed once for
 * the products of blocks and layers. Last layers of towers, ops and the block that reads x, which
 * layer 1 computes, are not among them. */
#ifndef MTPS_MODEL_LAYERS_BF16_WEIGHTS_H
#define MTPS_MODEL_LAYERS_BF16_WEIGHTS_H

#include "common/math/bf16/bf16.h"
#include "model/net.h"

struct rounded;

/* Does the first layer of this block's units take part? Not where one of them gives logits. */
bool rounded_has(const struct net *net, size_t block);

/* rows: of a chunk, at most; 0: there is no way back. */
enum status rounded_create(const struct net *net, const struct bf16_kernels *kernels,
                           size_t rows, struct rounded **out, struct error *err) MUST_USE;
void rounded_destroy(struct rounded *r);
/* From the parameters of a step, or of a model that is scored. */
void rounded_set(struct rounded *r, const float *params);

/* Weights w[in, out], for y = x w and for dx = dy w^T. */
struct rounded_weights {
    const struct bf16_kernels *kernels;
    size_t in, out, w, ldw; /* w: in params */
    uint32_t *forward, *back;
    uint32_t *space; /* for dy as an operand */
};
/* Of net->blocks[i] and of net->layers[i]; NULL: its products stay f32. r may be NULL. */
const struct rounded_weights *rounded_block(const struct rounded *r, size_t i);
const struct rounded_weights *rounded_layer(const struct rounded *r, size_t i);
/* May the output of net->layers[i], and its gradient, be stored as bf16 alone? Yes for a relu
 * without norm and dropout between two products on bf16. r may be NULL. */
bool rounded_narrow(const struct rounded *r, size_t i);

#endif
