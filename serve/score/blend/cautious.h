/* Fits the weights of a ranking score so that they also hold in the next period. The best fit to one period relies on
 * things that change, such as which half-life of popularity works best. So two steps follow that fit:
 *
 *   1. A term about the item, such as its popularity, gets the weight 0 if it adds little to the others, unless it is
 *      the last such term.
 *   2. The items that are new to a user are ranked once by the model's predictions alone, and once by the terms about
 *      the item alone. The weights of the set with the lower recall are halved, so that the score stays near the
 *      better one. */
#ifndef MTPS_SERVE_SCORE_BLEND_CAUTIOUS_H
#define MTPS_SERVE_SCORE_BLEND_CAUTIOUS_H

#include "serve/score/blend/choices.h"

enum term_kind {
    TERM_OF_ITEM,  /* any other term, such as the item's popularity */
    TERM_OF_MODEL, /* the term reads a task's prediction */
    TERM_OF_PAIR   /* the term counts the user's past events with this item, and is 0 without any */
};

struct blend_problem {
    struct choice_problem softmax;
    const enum term_kind *kinds; /* [n_terms] */
    size_t top_k;
};

/* Fits the weights[n_terms] of a score's terms, and then drops or halves those that may not hold in the next period. */
void cautious_fit(const struct blend_problem *p, double *weights);

/* The recalls of a score: the summed weight of the candidates that users chose and that it ranks in the top k. In a
 * tie, an unchosen candidate ranks first. */
struct blend_recall {
    double all, repeats; /* the recall among all candidates, and its part from items the user has had */
    double discovered;   /* the recall when only the items that are new to the user are ranked */
};
struct blend_recall blend_recall_of(const struct blend_problem *p, const struct choice *c, const double *weights);

#endif
