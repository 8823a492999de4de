/* Bundles exported with --shared. They name the user's features, so that consecutive rows of mtps_score and
 * mtps_score_keys with the same user can share the user's part of the forward pass. */
#ifndef MTPS_SERVE_INFER_RANK_SHARED_H
#define MTPS_SERVE_INFER_RANK_SHARED_H

#include "serve/infer/embeddings.h"

/* Prepares a model to compute the user's part of the forward pass only once for consecutive rows of one user, if it
 * was exported with --shared. It sets m->shared.features and m->shared.split. Call it once the model's precision is
 * set, and it is known whether its embedding rows are premultiplied by the first layer. */
enum status shared_open(struct mtps_model *m, struct error *err) MUST_USE;

/* A scorer's scratch memory for a bundle exported with --shared, whose rows of one user share the user's part of the
 * forward pass. A zeroed struct is ready. */
struct shared_work {
    float *users; /* the partial results of the forward pass for a chunk's users */
    size_t max_users;
};
void shared_work_close(struct shared_work *w);

/* Fills s->logits for a bundle exported with --shared, computing the user's features once for consecutive rows of
 * one user. */
enum status shared_forward(struct mtps_scorer *s, const struct chunk_batch *b, struct error *err) MUST_USE;

#endif
