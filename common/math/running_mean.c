#include "common/math/running_mean.h"

#include "common/math/tiny.h"
#include "common/math/vec_impl.h"

/* Computes the new mean starting from the weight, and not from the old mean, so that a fraction of 1 copies the
 * weight exactly. */
VECTOR_CLONES void running_mean_add(size_t n, float count, float limit, const float *weights, float *mean)
{
    const float t = count < limit ? count : limit;
    const float kept = count > RUNNING_MEAN_COPIES ? (t - 1) / (t + 9) : 0;
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) mean[i] = tiny_flush(weights[i] + kept * (mean[i] - weights[i]));
}
