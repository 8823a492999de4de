/* Bundles exported with --shared. They name the user's features, so that rows of mtps_score and
 * mtps_score_keys that follow one another with the same user can share the user's partial. */
#ifndef MTPS_SERVE_INFER_RANK_SHARED_H
#define MTPS_SERVE_INFER_RANK_SHARED_H

#include "serve/infer/embeddings.h"

/* Sets m->shared.features and m->shared.split if the header names features. The model's precision and
 * projected rows must be settled. */
enum status shared_open(struct mtps_model *m, struct error *err) MUST_USE;

/* The part of a scorer that a --shared bundle uses. A zeroed one is ready. */
struct shared_work {
    float *users; /* the partials of a chunk's users */
    size_t max_users;
};
void shared_work_close(struct shared_work *w);

/* Fills s->logits for a model that has a split. */
enum status shared_forward(struct mtps_scorer *s, const struct chunk_batch *b, struct error *err) MUST_USE;

#endif
