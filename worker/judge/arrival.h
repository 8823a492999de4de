/* How complete the labels of the newest rows are. Likes and purchases may arrive days after their view, and a test
 * that lacks them favours whichever model predicts too few.
 *
 * The test alone cannot tell missing labels from a real drop, nor from a model that has learnt doubled ones. So two
 * things must agree: earlier tests have gained labels since, and tonight's has fewer than the log. */
#ifndef MTPS_WORKER_JUDGE_ARRIVAL_H
#define MTPS_WORKER_JUDGE_ARRIVAL_H

#include <stddef.h>

enum { ARRIVAL_TESTS = 7 }; /* earlier ones that are remembered */

/* Of one task. A value that is unknown is NaN. */
struct label_arrival {
    double tonight; /* the test's mean label */
    double *parts;  /* the mean labels of the log, in parts as large as the test */
    size_t n_parts;
    double
        *earlier; /* an earlier test's mean label then, over that of the same rows now */
    size_t n_earlier;
};

/* The share of the test's labels that has arrived; 1 unless the log shows otherwise. It reorders the arrays. */
double arrival_share(struct label_arrival *a);

#endif
