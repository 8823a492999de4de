/* The bias tower (Zhao et al., RecSys 2019) reads the features that only training has, such as the position at which
 * an item was shown. Training adds its output t to each task's logit z, and scoring uses z alone.
 *
 * The loss sees only z + t, so a constant could drift from z into t, and leave the scores uncalibrated. To prevent
 * that, t gets a second gradient: the mean of g(z + t) - g(z) over other examples, where g is the derivative of the
 * loss. That mean is 0 exactly when z alone is calibrated on average. It is the same for all positions, so it does
 * not affect the differences between them.
 *
 * The other examples are those in the same block of NET_BLOCK rows, which is the same for any number of workers and
 * threads. */
#ifndef MTPS_MODEL_TRAIN_BIAS_TOWER_H
#define MTPS_MODEL_TRAIN_BIAS_TOWER_H

#include "model/level.h"

/* All functions here need a model with a bias tower. They work on a chunk: some consecutive rows of the batch, from
 * row `first` on.
 *
 * Runs the bias tower forward. Before the call, the chunk holds each task's logit z and the derivative of the loss
 * at z. Afterwards it holds the logits z + t, where t is the tower's output. */
void bias_tower_forward(const struct model *m, const float *params, const struct batch *b, size_t first,
                        struct level_chunk *c);
/* Runs the bias tower backward, once the gradient of each logit is the loss's slope at z + t, the logit plus the
 * tower's output. */
void bias_tower_backward(const struct model *m, const float *params, struct level_chunk *c);
/* Sums the gradients of the bias tower's parameters over the rows whose activations are in `round`. It is the
 * tower's counterpart of level_sums(). */
void bias_tower_sums(const struct model *m, const struct level_chunk *round, struct sums *s);

#endif
