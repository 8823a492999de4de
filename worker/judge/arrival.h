/* Estimates how complete the labels of a retraining's test rows are, which are the log's newest. Likes and purchases
 * may arrive days after their view, and a test that lacks them favours whichever model predicts too few.
 *
 * The test alone cannot tell missing labels from a real drop, nor from a model that predicts too many because it has
 * learnt duplicated labels. So two signs must agree: the rows of earlier tests have gained labels since, and the
 * current test has fewer labels than the older log. */
#ifndef MTPS_WORKER_JUDGE_ARRIVAL_H
#define MTPS_WORKER_JUDGE_ARRIVAL_H

#include <stddef.h>

enum { ARRIVAL_TESTS = 7 }; /* earlier tests that are remembered */

/* What is known about the arrival of one task's labels. An unknown value is NaN. */
struct label_arrival {
    double tonight; /* the test's mean label */
    double *parts;  /* [n_parts] the mean labels of test-sized stretches of the training log */
    size_t n_parts;
    /* [n_earlier] For each earlier retraining's test rows: their mean label at that time, divided by their mean
     * label now. Below 1, labels have arrived since. */
    double *earlier;
    size_t n_earlier;
    /* How much row_weight favours positive labels: its mean over them, divided by its mean over the rows with label
     * 0. A user may raise it for recent rows to make up for labels that have not arrived. `boost` is that of the
     * test rows. `boosts` is NULL, or has one for each of the n_parts stretches of the log. */
    double boost, *boosts;
};

/* Estimates the share of the test's labels that has arrived; labels that row weights make up for count as arrived.
 * It is 1 unless the log shows a delay. It reorders the arrays of `a`. */
double arrival_share(struct label_arrival *a);

#endif
