/* The loss of retrieve.popularity: a ridge regression of the items' log counts on their content,
 * estimated from a step's pool of negatives. docs/spec/retrieval.md has the formula.
 *
 * The softmax cannot teach which content is popular, because each item's own bias explains its
 * popularity sooner. This loss sees no ids, and counts each item once, as one would a new item. */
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
/* Writes the gradients of the predicted popularities for the negatives `own`. `items` has the activations of all
 * negatives. Threads may call it at once, for different negatives. */
void popularity_loss_backward(const struct popularity_loss *l, struct level_chunk *items, struct range own);

#endif
