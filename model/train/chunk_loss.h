/* The losses of all tasks on one chunk of rows. */
#ifndef MTPS_MODEL_TRAIN_CHUNK_LOSS_H
#define MTPS_MODEL_TRAIN_CHUNK_LOSS_H

#include "model/level.h"

/* Computes the losses of rows [first, first + c->n) of the batch, whose logits are in the chunk. loss[blocks, K]
 * gets each task's sum over each NET_BLOCK rows, times scale[K]. The logits' gradients go to the chunk, times
 * scale[K] and factor[K]. */
void chunk_losses(const struct model *m, const struct batch *b, size_t first, const double *scale, const double *factor,
                  struct level_chunk *c, double *loss);

/* Copies the chunk's logits to logits[c->n, K]. */
void chunk_logits(const struct model *m, const struct level_chunk *c, float *logits);

#endif
