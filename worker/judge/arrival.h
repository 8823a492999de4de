/* How complete the labels of the newest rows are. Likes and purchases may arrive days after their view, and a test
 * that lacks them favours whichever model predicts too few.
 *
 * The test alone cannot tell missing labels from a real drop, nor from a model that has learnt doubled ones. So two
 * things must agree: earlier tests have gained labels since, and tonight's has fewer than the log. */
#ifndef MTPS_WORKER_JUDGE_ARRIVAL_H
#define MTPS_WORKER_JUDGE_ARRIVAL_H

#include <stddef.h>

enum { ARRIVAL_TESTS = 7 }; /* earlier tests that are remembered */

/* What is known about the arrival of one task's labels. An unknown value is NaN. */
struct label_arrival {
    double tonight; /* the test's mean label */
    double *parts;  /* [n_parts] the mean label of each stretch of the log, each as large as the test */
    size_t n_parts;
    /* For each earlier test: its mean label then, over that of the same rows now. */
    double *earlier;
    size_t n_earlier;
    /* The mean row_weight of the labels, over that of the rows whose label is 0. `boost` is the test's. `boosts` is
     * NULL, or has one for each of the n_parts stretches of the log. */
    double boost, *boosts;
};

/* The share of the test's labels that has arrived, or that its weights make up for.
 * It is 1 unless the log shows otherwise. It reorders the arrays. */
double arrival_share(struct label_arrival *a);

#endif
