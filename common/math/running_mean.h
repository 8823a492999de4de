/* The running mean of weights that train.average_weights scores with (docs/spec/training-step.md).
 * The arithmetic is elementwise, so no layout matters. */
#ifndef MTPS_MATH_RUNNING_MEAN_H
#define MTPS_MATH_RUNNING_MEAN_H

#include <stddef.h>

enum {
    /* For the first so many updates, the mean just copies the weights, which still change too fast to be averaged. */
    RUNNING_MEAN_COPIES = 100,
    /* The count of updates stops here, where the mean spans about 1,000 updates. */
    RUNNING_MEAN_MOST = 10000
};

/* Moves mean[n] towards weights[n] by the fraction 10 / (t + 9). t is their count of updates, including this one,
 * but at most `limit`, which is at least 1. */
void running_mean_add(size_t n, float count, float limit, const float *weights, float *mean);

#endif
