/* Bundles exported with --shared. They name the user's features, so that consecutive rows of mtps_score and
 * mtps_score_keys with the same user can share the user's part of the forward pass. */
#ifndef MTPS_SERVE_INFER_RANK_SHARED_H
#define MTPS_SERVE_INFER_RANK_SHARED_H

#include "serve/infer/embeddings.h"

/* Sets m->shared.features and m->shared.split if the bundle's header names the user's features (export --shared).
 * The model's precision, and whether its rows are projected, must be settled before. */
enum status shared_open(struct mtps_model *m, struct error *err) MUST_USE;

/* The part of a scorer that a --shared bundle uses. A zeroed one is ready. */
struct shared_work {
    float *users; /* the partial results of the forward pass for a chunk's users */
    size_t max_users;
};
void shared_work_close(struct shared_work *w);

/* Fills s->logits for a bundle exported with --shared, computing the user's features once for consecutive rows of
 * one user. */
enum status shared_forward(struct mtps_scorer *s, const struct chunk_batch *b, struct error *err) MUST_USE;

#endif
