/* tables.NAME.id_dropout: each training step hides a share of a table's ids, so that the model learns
 * to do without them. A hidden id's embedding row reads as zeros, and its gradient is zero.
 *
 * Whether an id is hidden depends only on the seed, the step and the key. So it is the same in every
 * lane, and in a row's item, its history and the negatives: the softmax could otherwise recognise the
 * positive item by its id being there. Tables with the same share hide the same ids, such as an
 * item's embedding and its bias. */
#ifndef MTPS_WORKER_STEP_ID_DROPOUT_H
#define MTPS_WORKER_STEP_ID_DROPOUT_H

#include "common/net/wire.h"
#include "worker/session/session.h"

struct id_dropout;
enum status id_dropout_create(const struct session *s, struct id_dropout **out, struct error *err) MUST_USE;
void id_dropout_destroy(struct id_dropout *d);

/* Begins a step whose keys[n_tables] have these pulled embedding rows. Those are not changed, because a checkpoint
 * with staleness stores them. */
enum status id_dropout_begin(struct id_dropout *d, uint64_t step, const struct wire_keys *keys,
                             const float *const *pulled, struct error *err) MUST_USE;
/* Returns the embedding rows that the model reads in place of the pulled ones, with zeros for the dropped ids. */
const float *const *id_dropout_rows(const struct id_dropout *d);
/* Zeroes the gradients of the ids dropped in this step, after the backward pass of a lane. */
void id_dropout_clear_gradients(const struct id_dropout *d, const struct model_lane *lane);

#endif
