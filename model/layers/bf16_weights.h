/* The weights of dense layers, rounded to bf16 and packed for the matrix products. They are
 * prepared once per training step, or once when a model is opened for scoring. The last
 * layer of each tower and the ops stay in f32, and layer 1 packs its own weights. */
#ifndef MTPS_MODEL_LAYERS_BF16_WEIGHTS_H
#define MTPS_MODEL_LAYERS_BF16_WEIGHTS_H

#include "common/math/bf16/bf16.h"
#include "model/net.h"

struct bf16_weights;

/* Tells whether a block may run in bf16. It may not if one of its units outputs logits. */
bool bf16_weights_allow_block(const struct net *net, size_t block);

/* `rows` is the most examples of a chunk in the backward pass, or 0 if there is none. */
enum status bf16_weights_create(const struct net *net, const struct bf16_kernels *kernels,
                                size_t rows, struct bf16_weights **out,
                                struct error *err) MUST_USE;
void bf16_weights_destroy(struct bf16_weights *r);
/* Rounds and packs the weights. Call it again whenever the parameters have changed. */
void bf16_weights_update(struct bf16_weights *r, const float *params);

/* One weight matrix w[in, out], packed for y = x w and for dx = dy w^T. */
struct bf16_matrix {
    const struct bf16_kernels *kernels;
    size_t in, out;
    size_t w, ldw;                /* its offset and row stride in the parameters */
    uint32_t *forward, *backward; /* backward is NULL without a backward pass */
    uint32_t *scratch;            /* for packing dy; all matrices share it */
};

/* The three functions below accept r == NULL, which means that everything is f32. */

/* The matrix of net->blocks[i] or net->layers[i]; NULL if its products stay in f32. */
const struct bf16_matrix *bf16_weights_of_block(const struct bf16_weights *r, size_t i);
const struct bf16_matrix *bf16_weights_of_layer(const struct bf16_weights *r, size_t i);
/* Tells whether the output of net->layers[i] and its gradient are stored as bf16 only. That
 * holds for a ReLU layer without norm and dropout between two bf16 products. */
bool bf16_weights_narrow_output(const struct bf16_weights *r, size_t i);

#endif
