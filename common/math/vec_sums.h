/* Inline versions of vec_dot() and vec_sum(), for vectors so short that a function call would cost more than the
 * sum. They use sixteen accumulators and add those pairwise at the end, so the order of additions, and thus the
 * rounding, depends only on the vector's length. */
#ifndef MTPS_MATH_VEC_SUMS_H
#define MTPS_MATH_VEC_SUMS_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/compiler.h"

/* The sum of a[i] b[i], or of a[i] alone. */
ALWAYS_INLINE float vec_sum_of_terms(size_t n, const float *a, const float *b, const bool multiplies)
{
    enum { HALF = 8, SUMS = 16 };
    typedef float half LOOSE_VECTOR_OF(32);
    half low = {0}, high = {0};
    size_t i = 0;
    for (; i + SUMS <= n; i += SUMS) {
        half x = *(const half *)(a + i), y = *(const half *)(a + i + HALF);
        if (multiplies) {
            x *= *(const half *)(b + i);
            y *= *(const half *)(b + i + HALF);
        }
        low += x;
        high += y;
    }
    if (i < n) {
        float s[SUMS];
        *(half *)s = low;
        *(half *)(s + HALF) = high;
        for (size_t j = 0; i + j < n; j++) s[j] += multiplies ? a[i + j] * b[i + j] : a[i + j];
        low = *(const half *)s;
        high = *(const half *)(s + HALF);
    }
    const half t = low + high;
    return ((t[0] + t[4]) + (t[2] + t[6])) + ((t[1] + t[5]) + (t[3] + t[7]));
}

ALWAYS_INLINE float vec_dot_inline(size_t n, const float *a, const float *b)
{
    return vec_sum_of_terms(n, a, b, true);
}

ALWAYS_INLINE float vec_sum_inline(size_t n, const float *x)
{
    return vec_sum_of_terms(n, x, x, false);
}

#endif
