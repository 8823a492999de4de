/* The target that a loss compares an output with (common/math/target.h). The CPU and the card both compile this file. */
#ifndef MTPS_MATH_TARGET_SCALAR_H
#define MTPS_MATH_TARGET_SCALAR_H

#include <stdbool.h>

#include "common/math/fmath_scalar.h"

/* Returns the target of the label y in a row with the duration d. `is_log` says that the loss has LINK_EXPM1. */
static inline double target_of(bool is_log, bool has_duration, double y, double d)
{
    if (is_log) return scalar_log1p(y);
    if (!has_duration) return y;
    return y < d ? y / d : 1;
}

#endif
