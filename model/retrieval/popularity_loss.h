/* The loss of retrieve.popularity: a ridge regression that predicts the logarithm of an item's count from its
 * content. It is computed on the negative items that a step has sampled. docs/spec/retrieval.md has the formula.
 *
 * The retrieval task's softmax loss cannot teach which content is popular, because each item's own bias learns that
 * item's popularity first. This loss uses no item ids, and weighs all items equally, so that its prediction suits
 * new items. */
#ifndef MTPS_MODEL_RETRIEVAL_POPULARITY_LOSS_H
#define MTPS_MODEL_RETRIEVAL_POPULARITY_LOSS_H

#include "model/retrieval/sides.h"

/* The popularity loss of one lane in one step. The pointers are borrowed. */
struct popularity_loss {
    const struct side *side;
    const struct batch_pool *pool;
    double n_items; /* the number of items that the sampled negatives represent */
    double factor;  /* scales this loss's gradients */
};

/* Sets up a lane's popularity loss on a pool of negatives that is not empty. All lanes have the same pool, so each
 * takes the fraction `share` of the loss. */
struct popularity_loss popularity_loss_of(const struct side *side, const struct batch_pool *pool, double share);
/* Overwrites the gradient of all the item tower's parameters with that of the ridge penalty. */
void popularity_loss_penalty(const struct popularity_loss *l, const float *params, float *grad);
/* Writes the gradient of the loss with respect to the predicted popularity of each sampled negative item in the
 * range `own`. `items` has the item tower's activations for all negatives. Several threads may call it at once, with
 * different ranges. */
void popularity_loss_backward(const struct popularity_loss *l, struct level_chunk *items, struct range own);

#endif
