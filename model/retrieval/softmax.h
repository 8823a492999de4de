/* The loss of a retrieval task: a softmax over a row's item and the step's pool of negatives
 * (struct batch_pool). docs/spec/retrieval.md has the formulas.
 *
 * The row's own score is an ordinary logit of the net. The negatives go through the item's side
 * once for the whole lane, so the rest is three matrix products, with U the users' vectors of the
 * positive rows, V the vectors of the negatives and P the gradients of their scores:
 *
 *   scores = U V^T        dU = P V        dV = P^T U
 *
 * Several retrieval tasks share V. The rows of U and P are those of one task after another.
 *
 * The threads of a lane call the functions below in their order, and meet between them. The
 * results depend on the lane alone, not on how it is divided. */
#ifndef MTPS_MODEL_RETRIEVAL_SOFTMAX_H
#define MTPS_MODEL_RETRIEVAL_SOFTMAX_H

#include "model/layers/row_grads.h"
#include "model/level.h"

struct softmax;

/* Allocates the memory for lanes of up to max_rows rows with up to max_items negatives. It registers the negatives'
 * gradients with `row_grads`, in place of any that an earlier call has registered. */
enum status softmax_create(const struct model *m, size_t max_rows, size_t max_items, size_t n_threads,
                           struct row_grads *row_grads, struct softmax **out, struct error *err) MUST_USE;
void softmax_destroy(struct softmax *s);
size_t softmax_max_items(const struct softmax *s);
/* Roughly the floats that softmax_create() takes. */
uint64_t softmax_floats(const struct model *m, size_t max_rows, size_t max_items);

/* 1. Begins a step, on one thread. The arguments are borrowed until the step ends. scale[K] is as for
 * softmax_losses(). */
void softmax_begin(struct softmax *s, const float *params, const struct batch *b, const struct model_rows *rows,
                   const double *scale);
/* Step 2: copies the item tower's weights into the packed layout that the matrix products need. */
void softmax_pack_weights(const struct softmax *s, struct share *share);
/* 3. Computes the vectors of a thread's negatives. */
void softmax_items_forward(const struct softmax *s, size_t thread);
/* 4. Packs the negatives' vectors for the products. */
void softmax_pack_items(const struct softmax *s, struct share *share);

/* Step 5: computes the retrieval losses for one chunk of rows, which begins at row `first` of the lane. It writes
 * the gradients of the retrieval tasks' logits and of the user vectors into the chunk. loss[blocks of the chunk, K]
 * gets each retrieval task's summed loss for each block of rows, where K is the number of tasks. As in
 * chunk_losses(), scale[K] multiplies losses and gradients, and factor[K] only the gradients. */
void softmax_losses(const struct softmax *s, size_t first, const double *scale, const double *factor,
                    struct level_chunk *c, double *loss);

/* 6. Sums the gradients of the negatives' vectors and biases. */
void softmax_item_sums(const struct softmax *s, struct sums *sums);
/* 7. Takes the gradients of a thread's negatives back through the item's side. */
void softmax_items_backward(const struct softmax *s, size_t thread);
/* 8. Sums the gradients of the item tower's parameters. Those of the negatives' embedding rows can then be computed,
 * too. */
void softmax_weight_sums(const struct softmax *s, struct sums *sums);
/* 9. Adds the item tower's gradients from the negatives to those of the whole model, which must be complete. */
void softmax_add_gradients(const struct softmax *s, struct sums *sums);

#endif
