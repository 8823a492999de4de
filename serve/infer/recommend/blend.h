/* Scores the candidates of a *blended feed*: a model that has retrieve.candidates and only retrieval tasks, and
 * whose named scores read no column but counters.
 *
 * Such a model needs no forward pass for each candidate. A task's score is the dot product of the user's and the
 * item's vector, which retrieval has computed already, and the counters come from item_counts.h. The scores differ
 * from those of a full forward pass only by rounding.
 *
 * Each scorer has its own state for this. Its parser must take rows with the optional inputs (loaded_inputs.h). */
#ifndef MTPS_SERVE_INFER_RECOMMEND_BLEND_H
#define MTPS_SERVE_INFER_RECOMMEND_BLEND_H

#include "serve/infer/recommend/item_source.h"
#include "serve/infer/recommend/sampler.h"
#include "serve/infer/recommend/user.h"

/* A scorer's memory for scoring a feed's candidates from their retrieval scores and counters alone, without a
 * forward pass for each. A zeroed struct is ready. The members are private. */
struct blend {
    bool is_planned;
    struct item_counts *counts; /* computes the items' counters; NULL if the model needs a forward pass */
    struct arena arena;
};
void blend_close(struct blend *b);

struct blend_round {
    struct mtps_scorer *scorer;
    const struct item_index *items;
    struct item_source *vectors;
    const struct asking_user *user;
    const double *params;         /* the named scores' parameters, or NULL */
    struct candidate *candidates; /* [n] the retrieved items to score */
    size_t n;
    size_t by;     /* the score that goes into each candidate's `key`, for sorting; SIZE_MAX: none */
    float *scores; /* [n, mtps_n_scores] gets each candidate's scores */
};

/* Scores the candidates in `round` from their vectors and counters alone, and sets their sort keys. If the model or
 * this user needs a full ranking pass, it only sets *is_scored to false. */
enum status blend_score(struct blend *b, const struct blend_round *round, bool *is_scored, struct error *err) MUST_USE;

#endif
