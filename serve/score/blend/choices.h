/* Fits the weights of a sum of terms to what users chose among candidates: a conditional logit model
 * (McFadden 1974). The loss is the cross entropy of a softmax over each choice's candidates, plus a
 * penalty that keeps the weights near their priors while there are few choices. It is convex. */
#ifndef MTPS_SERVE_SCORE_BLEND_CHOICES_H
#define MTPS_SERVE_SCORE_BLEND_CHOICES_H

#include <stdbool.h>
#include <stddef.h>

enum { CHOICE_MOST_TERMS = 40 };

struct choice {
    float *terms; /* [n, n_terms] each candidate's terms of the score, those the user chose first; all are finite */
    size_t n, n_chosen;
    double *weights; /* [n_chosen] */
};

/* Returns the sum of the weights of the chosen candidates. */
double choice_weight(const struct choice *c);

struct choice_problem {
    const struct choice *choices; /* [n] */
    size_t n, n_terms;
    double prior[CHOICE_MOST_TERMS];
    double least[CHOICE_MOST_TERMS]; /* a weight's lower bound, or -INFINITY */
    bool is_fixed[CHOICE_MOST_TERMS];
};

/* Fits the weights[n_terms] of a score's terms to the users' choices, and returns the least loss. The weights start
 * within their bounds, and stay there. */
double choices_fit(const struct choice_problem *p, double *weights);

static inline double choice_score(const float *terms, const double *weights, size_t n_terms)
{
    double score = 0;
    for (size_t j = 0; j < n_terms; j++) score += weights[j] * (double)terms[j];
    return score;
}

#endif
