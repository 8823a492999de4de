/* The fused multiply-add of x86 processors that have no instruction for it. */
#include "common/math/simd/simd_plain.h"

#if defined(__x86_64__) && !defined(__FMA__)
#include <emmintrin.h>
#include <float.h>

/* Returns a b + c for the first two elements. The product is exact in double. */
ALWAYS_INLINE __m128d in_double(__m128 a, __m128 b, __m128 c)
{
    return _mm_add_pd(_mm_mul_pd(_mm_cvtps_pd(a), _mm_cvtps_pd(b)), _mm_cvtps_pd(c));
}

/* Computes a b + c in double, since fmaf of the C library is slow on these processors. Rounding to double and then
 * to float gives the same result, unless the double is halfway between two floats. For normal floats that shows in
 * its low 29 bits. */
simd simd_fma(simd a, simd b, simd c)
{
    __m128d low = in_double(a, b, c), high = in_double(_mm_movehl_ps(a, a), _mm_movehl_ps(b, b), _mm_movehl_ps(c, c));
    simd s = _mm_movelh_ps(_mm_cvtpd_ps(low), _mm_cvtpd_ps(high));
    simd_bits last = (simd_bits)_mm_shuffle_ps((__m128)low, (__m128)high, 0x88),
              first = (simd_bits)_mm_shuffle_ps((__m128)low, (__m128)high, 0xdd);
    simd_bits halfway = (last & 0x1fffffff) == 0x10000000,
              tiny = ((simd)((simd_bits)s & INT32_MAX) <= FLT_MIN) & ((first & INT32_MAX) != 0);
    if (LIKELY(_mm_movemask_ps((__m128)(halfway | tiny)) == 0)) return s;
    for (int i = 0; i < SIMD_WIDTH; i++) s[i] = __builtin_fmaf(a[i], b[i], c[i]);
    return s;
}
#endif
