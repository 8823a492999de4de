/* ReLU for a single value, which loops can fuse with other work, and the versions of sigmoid and softmax that
 * scoring uses for gates. The other activations, which work on arrays, are in vec.h. */
#ifndef MTPS_MATH_ACTIVATION_H
#define MTPS_MATH_ACTIVATION_H

#include <stddef.h>

#include "common/base/compiler.h"

/* Returns max(x, 0), written so that NaN stays NaN: a diverged model must not look healthy. */
ALWAYS_INLINE float relu_of(float x)
{
    return x <= 0 ? 0 : x;
}

/* The gradient of the input, where the output is y and has the gradient dy. */
ALWAYS_INLINE float relu_gradient(float y, float dy)
{
    return y > 0 ? dy : 0;
}

/* The sigmoid and softmax of scoring. Unlike vec_sigmoid() and vec_softmax_rows(), they keep exponentials down to
 * 2^-100. A stored model may use a gate below 2^-50 to scale down a huge input, such as a time in milliseconds. */
void scoring_sigmoid(size_t n, const float *x, float *y);
void scoring_softmax_rows(size_t rows, size_t n, float *x, size_t ld);

#endif
