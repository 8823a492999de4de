/* Training through attention (attention.h), by threads that share a lane. A step has three
 * parts, and the threads must meet between them:
 *
 *   1. One thread calls attention_lane_begin.
 *   2. Any thread takes a range of examples through attention_forward, the rest of the model
 *      and attention_backward. A range is whole blocks, except at the end of the lane.
 *   3. The threads add up attention_partials and call attention_row_gradients.
 *
 * The results depend on the lane alone, not on how it is divided. */
#ifndef MTPS_MODEL_LAYERS_ATTENTION_TRAIN_H
#define MTPS_MODEL_LAYERS_ATTENTION_TRAIN_H

#include "common/base/partition.h"
#include "model/layers/attention.h"

enum { ATTENTION_BLOCK = 16 /* examples that share a partial gradient */ };

/* The memory of a lane, and of a thread. Both are NULL if the model has no attention. Partial
 * gradients are kept for round_rows examples, so a longer lane adds them up in rounds that begin
 * at multiples of round_rows. That number is then a multiple of ATTENTION_BLOCK. */
struct attention_lane;
struct attention_scratch;
enum status attention_lane_create(const struct model *m, const struct model_caps *caps,
                                  size_t round_rows, struct attention_lane **out,
                                  struct error *err) MUST_USE;
void attention_lane_destroy(struct attention_lane *lane);
enum status attention_scratch_create(const struct model *m,
                                     struct attention_scratch **out,
                                     struct error *err) MUST_USE;
void attention_scratch_destroy(struct attention_scratch *s);

/* Returns the whole lane as the rest of the model sees it. The arguments must stay valid
 * until the step ends. */
const struct attention_view *
attention_lane_begin(const struct model *m, const float *params, const struct batch *b,
                     const struct model_rows *rows, float *const *row_grad,
                     struct attention_lane *lane);

/* Pools the examples [first, first + n), and sets the gradients of their pooled vectors to 0. */
void attention_forward(struct attention_lane *lane, size_t first, size_t n,
                       struct attention_scratch *s);
/* Reads those gradients from the view's row_grad. */
void attention_backward(struct attention_lane *lane, size_t first, size_t n,
                        struct attention_scratch *s);

/* The gradient of the parameters [at, at + n) is the sum of the rows of v. */
struct attention_partials {
    size_t at, n;
    const float *v; /* [blocks of the round, n] */
};
struct attention_partials attention_partials(const struct attention_lane *lane);

/* Adds the gradients of lists and targets to some embedding rows of a table's row_grad. It reads
 * the index of every occurrence, so a thread should take one large range. */
void attention_row_gradients(const struct attention_lane *lane, size_t table,
                             struct range rows);

#endif
