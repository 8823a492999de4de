/* The bias tower (Zhao et al., RecSys 2019) reads the features that only training has, such as
 * the position at which an item was shown. Training adds its output t to each task's logit z,
 * and scoring uses z alone.
 *
 * The loss cannot tell a constant in t from one in z. So the tower gets a second gradient, the
 * mean of g(z + t) - g(z) over other examples, where g is the loss's slope. That mean is 0
 * exactly when z alone is calibrated on average. It is the same for all positions, so it
 * leaves their differences to the data. The other examples are those of the example's block of
 * NET_BLOCK rows, which no layout changes. */
#ifndef MTPS_MODEL_TRAIN_BIAS_TOWER_H
#define MTPS_MODEL_TRAIN_BIAS_TOWER_H

#include "model/level.h"

/* All functions need a model with a bias tower, and work on a chunk whose first row is row `first` of the batch.
 *
 * Runs the tower forward. Before the call, the chunk holds each task's logit z and the loss's slope g(z). Afterwards
 * it holds z + t, where t is the tower's output. */
void bias_tower_forward(const struct model *m, const float *params, const struct batch *b, size_t first,
                        struct level_chunk *c);
/* Runs the bias tower backward, once the gradient of each logit is the loss's slope at z + t, the logit plus the
 * tower's output. */
void bias_tower_backward(const struct model *m, const float *params, struct level_chunk *c);
/* Sums the gradients of the bias tower's parameters over the rows in `round`, as level_sums() does for other layers. */
void bias_tower_sums(const struct model *m, const struct level_chunk *round, struct sums *s);

#endif
