/* The versions of sigmoid and softmax that scoring uses for gates. The other activations are in vec.h for arrays, and
 * in activation_scalar.h for a single value. */
#ifndef MTPS_MATH_ACTIVATION_H
#define MTPS_MATH_ACTIVATION_H

#include <stddef.h>

/* The sigmoid and softmax of scoring. Unlike vec_sigmoid() and vec_softmax_rows(), they keep exponentials down to
 * 2^-100. A stored model may use a gate below 2^-50 to scale down a huge input, such as a time in milliseconds. */
void scoring_sigmoid(size_t n, const float *x, float *y);
void scoring_softmax_rows(size_t rows, size_t n, float *x, size_t ld);

#endif
