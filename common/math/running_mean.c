#include "common/math/running_mean.h"

#include "common/math/tiny.h"
#include "common/math/vec_impl.h"

/* The step starts from the weight, so that a share of 1 copies it exactly. */
VECTOR_CLONES void running_mean_add(size_t n, float limit, const float *weights,
                                    float *mean, float *counts)
{
    const int32_t most = (int32_t)limit;
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) {
        const int32_t before = (int32_t)counts[i];
        const int32_t t = before < most ? before + 1 : most;
        const int32_t older = (t - 1) & -(int32_t)(before >= RUNNING_MEAN_COPIES);
        const float kept = (float)older / (float)(t + 9);
        mean[i] = tiny_flush(weights[i] + kept * (mean[i] - weights[i]));
        counts[i] = (float)(before + (before < RUNNING_MEAN_MOST));
    }
}
