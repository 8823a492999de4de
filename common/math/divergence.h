/* How unlikely an observed share is. */
#ifndef MTPS_COMMON_MATH_DIVERGENCE_H
#define MTPS_COMMON_MATH_DIVERGENCE_H

#include "common/math/fmath.h"

static inline double share_divergence_term(double observed, double expected)
{
    return observed > 0 ? observed * fmath_log(observed / expected) : 0;
}

/* Returns the Kullback-Leibler divergence of an observed rate from the expected one. Among n observations, a rate as
 * far off has a chance of at most exp(-n * divergence). */
static inline double share_divergence(double observed, double expected)
{
    return share_divergence_term(observed, expected) + share_divergence_term(1 - observed, 1 - expected);
}

#endif
