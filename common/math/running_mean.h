/* The running mean of weights that train.average_weights scores with (docs/spec/training-step.md).
 * Each weight counts its own updates, in a float. The arithmetic is elementwise, so no layout matters. */
#ifndef MTPS_MATH_RUNNING_MEAN_H
#define MTPS_MATH_RUNNING_MEAN_H

#include <stddef.h>

enum {
    /* For so many updates the mean is the weight itself, which still moves too fast for a lag. */
    RUNNING_MEAN_COPIES = 100,
    /* Counts end here, where the mean spans about 1,000 updates. */
    RUNNING_MEAN_MOST = 10000
};

/* Counts one more update of weights[n], and gives them the share 10 / (t + 9) of mean[n].
 * t is the count, but at most `limit`, which is at least 1. */
void running_mean_add(size_t n, float limit, const float *weights, float *mean,
                      float *counts);

#endif
