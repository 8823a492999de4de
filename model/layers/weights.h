/* Keeps packed copies (matrix.h) of a network's weight matrices, and knows which of them are multiplied in bf16.
 * They are packed once per training step, or once when a model is opened for scoring in bf16. The last layer of each
 * tower stays in f32, as do operations that ask for that. The model's first layer keeps its matrices elsewhere. */
#ifndef MTPS_MODEL_LAYERS_WEIGHTS_H
#define MTPS_MODEL_LAYERS_WEIGHTS_H

#include "model/layers/matrix.h"
#include "model/net.h"

struct weights;

/* Tells whether net->blocks[block], the fused first layers of several stacks, may run in bf16. It may not if one of
 * them outputs logits. */
bool weights_allow_bf16(const struct net *net, size_t block);

/* Allocates the packed weights. With bf16 NULL, all products are in f32. Without `backward`, the weights are for
 * scoring. */
enum status weights_create(const struct net *net, const struct bf16_kernels *bf16, bool backward, struct weights **out,
                           struct error *err) MUST_USE;
void weights_destroy(struct weights *r);
/* Packs this thread's part of the matrices. Do it whenever the parameters have changed. */
void weights_pack(const struct weights *r, const float *params, struct share *share);

/* The functions below accept r == NULL, which means f32 without packing. */

/* The matrix of net->blocks[i] or net->layers[i]. */
struct matrix weights_of_block(const struct weights *r, const struct net *net, size_t i);
struct matrix weights_of_layer(const struct weights *r, const struct net *net, size_t i);
/* Returns the weights of net->blocks[i] for the backward pass: only the rows for those input columns that need a
 * gradient (net_block.learns). */
struct matrix weights_of_block_backward(const struct weights *r, const struct net *net, size_t i);
/* Returns the matrix of net->matrices[i], which belongs to an op. */
struct matrix weights_of_op(const struct weights *r, const struct net *net, size_t i);
/* The kernels for an op that packs its own weights; NULL means f32. */
const struct bf16_kernels *weights_bf16(const struct weights *r);
/* Tells whether the output of net->layers[i] and its gradient are stored as bf16 only. That
 * holds for a ReLU layer without norm and dropout between two bf16 products. */
bool weights_narrow_output(const struct weights *r, size_t i);

#endif
