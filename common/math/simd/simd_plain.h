/* Operations on vectors of floats, for kernels that are compiled once per instruction set.
 * This version is for any processor. Each element gets the same bits in every version. */
#ifndef MTPS_MATH_SIMD_SIMD_PLAIN_H
#define MTPS_MATH_SIMD_SIMD_PLAIN_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

#define SIMD_WIDTH 4
#define SIMD_REGISTERS 16
typedef float simd LOOSE_VECTOR_OF(16);
typedef int32_t simd_bits VECTOR_OF(16);

ALWAYS_INLINE simd simd_load(const float *x)
{
    return *(const simd *)x;
}

ALWAYS_INLINE void simd_store(float *x, simd v)
{
    *(simd *)x = v;
}

/* Load and store only the first n floats, 0 <= n <= SIMD_WIDTH. The others load as 0. */
static inline simd simd_load_first(const float *x, size_t n)
{
    simd v = {0};
    if (LIKELY(n == SIMD_WIDTH)) return simd_load(x);
    memcpy(&v, x, n * sizeof *x);
    return v;
}

static inline void simd_store_first(float *x, size_t n, simd v)
{
    if (LIKELY(n == SIMD_WIDTH))
        simd_store(x, v);
    else
        memcpy(x, &v, n * sizeof *x);
}

ALWAYS_INLINE simd simd_all(float x)
{
    return (simd){x, x, x, x};
}

ALWAYS_INLINE simd simd_add(simd a, simd b)
{
    return a + b;
}

ALWAYS_INLINE simd simd_mul(simd a, simd b)
{
    return a * b;
}

/* Returns a b + c with one rounding. */
#if defined(__x86_64__) && !defined(__FMA__)
simd simd_fma(simd a, simd b, simd c);
#else
ALWAYS_INLINE simd simd_fma(simd a, simd b, simd c)
{
    for (int i = 0; i < SIMD_WIDTH; i++) c[i] = __builtin_fmaf(a[i], b[i], c[i]);
    return c;
}
#endif

/* Returns max(v, 0). NaN stays NaN. */
ALWAYS_INLINE simd simd_relu(simd v)
{
    return (simd)((simd_bits)v & ~(v <= simd_all(0)));
}

/* Returns v where test is above 0, and 0 elsewhere. */
ALWAYS_INLINE simd simd_where_positive(simd test, simd v)
{
    return (simd)((simd_bits)v & (test > simd_all(0)));
}

/* Returns one bit for each element that is not zero. NaN is not zero. */
ALWAYS_INLINE unsigned simd_nonzeros(simd v)
{
    simd_bits bits = (v != simd_all(0)) & (simd_bits){1, 2, 4, 8};
    return (unsigned)(bits[0] | bits[1] | bits[2] | bits[3]);
}

/* Stores the elements of v that are not zero in `values`, and `first` plus their indices in `places`. Returns their
 * number. It may overwrite SIMD_WIDTH entries of both arrays. */
ALWAYS_INLINE size_t simd_list_nonzeros(simd v, size_t first, float *values, uint8_t *places)
{
    size_t n = 0;
    for (size_t i = 0; i < SIMD_WIDTH; i++) {
        values[n] = v[i];
        places[n] = (uint8_t)(first + i);
        n += v[i] != 0;
    }
    return n;
}

#endif
