/* The relu of one value, for loops that fuse it with other work. vec.h has it for arrays. */
#ifndef MTPS_MATH_ACTIVATION_H
#define MTPS_MATH_ACTIVATION_H

#include "common/base/compiler.h"

/* Written so that NaN stays NaN: a diverged model must not look healthy. */
ALWAYS_INLINE float relu_of(float x)
{
    return x <= 0 ? 0 : x;
}

/* The gradient of the input, where the output is y and has the gradient dy. */
ALWAYS_INLINE float relu_gradient(float y, float dy)
{
    return y > 0 ? dy : 0;
}

#endif
