/* Tiny values are flushed to zero. Weight decay, L2 and moving means shrink an unused value
 * geometrically until it is subnormal, and many processors are then slower by an order of magnitude.
 * A product or a square becomes subnormal long before its factors do, so the limits lie far above
 * FLT_MIN (docs/internals/reasons.md).
 *
 * Only integer operations are used, so the bits depend neither on the processor nor on its
 * floating-point mode. A flushed value keeps its sign. Infinities and NaN stay as they are. */
#ifndef MTPS_MATH_TINY_H
#define MTPS_MATH_TINY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

/* The least weight, gradient or mean of gradients that is kept: about 9e-16. */
#define TINY_VALUE 0x1p-50F
/* Optimiser state below this is flushed to zero, except for means of gradients. Adam multiplies a squared gradient
 * by 1 - beta2 >= 2^-20, so the contribution of any gradient of at least TINY_VALUE stays above this limit. */
#define TINY_STATE (TINY_VALUE * TINY_VALUE * 0x1p-20F)

/* Returns x, or zero if its magnitude is below the limit. It masks bits, because with a choice between floats a
 * compiler may square x before it chooses. */
ALWAYS_INLINE float tiny_flush_below(float x, float limit)
{
    int32_t bits, least;
    memcpy(&bits, &x, sizeof bits);
    memcpy(&least, &limit, sizeof least);
    const int32_t size = bits & INT32_MAX;
    bits ^= size & -(int32_t)(size < least);
    memcpy(&x, &bits, sizeof x);
    return x;
}

ALWAYS_INLINE float tiny_flush(float x)
{
    return tiny_flush_below(x, TINY_VALUE);
}

ALWAYS_INLINE float tiny_flush_state(float x)
{
    return tiny_flush_below(x, TINY_STATE);
}

/* Flush the tiny values or states of x[n] to zero, into y[n], which is x or apart from it. */
void tiny_flush_values(size_t n, const float *x, float *y);
void tiny_flush_states(size_t n, const float *x, float *y);

/* Whether tiny_flush() would change a value in one of n rows of `dim` floats. */
bool tiny_in_rows(size_t n, size_t dim, const float *const *rows);

#endif
