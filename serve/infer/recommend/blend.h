/* Scores the candidates of a *blended feed*: a model that has retrieve.candidates and only
 * retrieval tasks, and whose named scores read no column but counters.
 *
 * Such a model needs no ranker. Its tasks are products of vectors that the request and the index
 * have already, and its counters come from item_counts.h. The tasks differ from the ranker's by
 * rounding.
 *
 * It is a part of a scorer, whose parser's rows must be wide. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_BLEND_H
#define MTPS_SERVE_INFER_RECOMMEND_BLEND_H

#include "serve/infer/recommend/item_source.h"
#include "serve/infer/recommend/sampler.h"
#include "serve/infer/recommend/user.h"

/* A scorer's memory for blended feeds. A zeroed struct is ready. The members are private. */
struct blend {
    bool is_planned;
    struct item_counts *counts; /* gives the items' counters; NULL: the model needs the ranker */
    struct arena arena;
};
void blend_close(struct blend *b);

struct blend_round {
    struct mtps_scorer *scorer;
    const struct item_index *items;
    struct item_source *vectors;
    const struct asking_user *user;
    const double *params;         /* the named scores' parameters, or NULL */
    struct candidate *candidates; /* [n] */
    size_t n;
    size_t by;     /* the score that becomes the candidates' keys; SIZE_MAX: none */
    float *scores; /* [n, mtps_n_scores] */
};

/* Fills the round's scores and keys. If the model or this user needs the ranker, it only sets
 * *is_scored to false. */
enum status blend_score(struct blend *b, const struct blend_round *round, bool *is_scored, struct error *err) MUST_USE;

#endif
