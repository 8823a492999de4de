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

/* All functions need a model with such a tower, and work on a chunk whose first row is row `first` of the batch.
 *
 * Runs the tower forward. Before this call the heads hold z and g(z). Afterwards they hold z + t. */
void bias_tower_forward(const struct model *m, const float *params, const struct batch *b, size_t first,
                        struct level_chunk *c);
/* Runs the tower backward, once the heads hold the loss's slope g(z + t). */
void bias_tower_backward(const struct model *m, const float *params, struct level_chunk *c);
/* Sums the gradients of the tower's parameters, as level_sums() does for a level. */
void bias_tower_sums(const struct model *m, const struct level_chunk *round, struct sums *s);

#endif
