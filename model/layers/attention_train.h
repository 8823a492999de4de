/* Training through attention (attention.h), by threads that share a lane. A step has three
 * parts, and the threads must meet between them:
 *
 *   1. One thread calls attention_lane_begin.
 *   2. Any thread takes a range of examples through attention_forward, the rest of the model
 *      and attention_backward. A range is whole blocks, except at the end of the lane.
 *   3. The threads share attention_sums, and the sources of row gradients (row_grads.h).
 *
 * The results depend on the lane alone, not on how it is divided. */
#ifndef MTPS_MODEL_LAYERS_ATTENTION_TRAIN_H
#define MTPS_MODEL_LAYERS_ATTENTION_TRAIN_H

#include "model/layers/attention.h"
#include "model/layers/row_grads.h"
#include "model/layers/sums.h"

/* The memory of a lane, and of a thread. Both are NULL if the model has no attention. Partial
 * gradients are kept for round_rows examples, so a longer lane adds them up in rounds that begin
 * at multiples of round_rows. That number is then a multiple of NET_BLOCK. */
struct attention_lane;
struct attention_scratch;
enum status attention_lane_create(const struct model *m, const struct model_caps *caps,
                                  size_t round_rows, struct row_grads *row_grads,
                                  struct attention_lane **out,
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
                     const struct model_rows *rows, struct attention_lane *lane);

/* Pools the examples [first, first + n). */
void attention_forward(struct attention_lane *lane, size_t first, size_t n,
                       struct attention_scratch *s);
/* The gradients of their pooled vectors come from the other sources of the lane's row_grads. */
void attention_backward(struct attention_lane *lane, size_t first, size_t n,
                        struct attention_scratch *s);
/* The gradients of the networks' parameters, from a round of so many examples. */
void attention_sums(const struct attention_lane *lane, size_t rows, struct sums *s);

#endif
