/* The user's and the item's tower of a retrieval task, each as a network of its own that computes a vector from that
 * side's inputs alone. Training runs the item's tower on the sampled negatives, and scoring runs both.
 *
 * Such a network has its own array of parameters, into which the tensors that it needs are copied by name from the
 * whole model. It does not use the whole model's fused first layer (layer1.h). */
#ifndef MTPS_MODEL_RETRIEVAL_SIDES_H
#define MTPS_MODEL_RETRIEVAL_SIDES_H

#include "model/level.h"

struct side {
    struct model m; /* the side as a model without tasks; borrows the arena, the graph and the inputs */
    const struct model_tensor **whole; /* [m.n_tensors] each tensor's counterpart in the whole model */
};

/* Fills m->sides of a compiled model that has a retrieval task. */
enum status sides_create(struct model *m, struct error *err) MUST_USE;
void sides_close(struct model *m);

/* Copies the side's parameters out of those of the whole model. */
void side_take_params(const struct side *s, const float *whole, float *own);
/* Adds this thread's part of the side's gradients to sums->grad, which has the whole model's. */
void side_add_gradients(const struct side *s, const float *own, struct sums *sums);

/* Runs the user's or the item's tower on rows [first, first + c->n) of the batch. The results are in the columns of
 * c that s->m.net.retrieval names. */
void side_forward(const struct side *s, const float *params, enum product kind, const struct batch *b,
                  const struct model_rows *rows, size_t first, struct level_chunk *c);

#endif
