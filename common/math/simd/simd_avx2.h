/* The vector operations of simd_plain.h for AVX2. Include it before any other header. */
#ifndef MTPS_MATH_SIMD_SIMD_AVX2_H
#define MTPS_MATH_SIMD_SIMD_AVX2_H

#pragma GCC target("avx2,fma,bmi,popcnt")
#include <immintrin.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/red_zone.h"

#define SIMD_WIDTH 8
#define SIMD_REGISTERS 16
typedef __m256 simd;

#define simd_load _mm256_loadu_ps
#define simd_store _mm256_storeu_ps
#define simd_all _mm256_set1_ps
#define simd_add _mm256_add_ps
#define simd_mul _mm256_mul_ps
#define simd_fma _mm256_fmadd_ps

ALWAYS_INLINE __m256i simd_first(size_t n)
{
    return _mm256_cmpgt_epi32(_mm256_set1_epi32((int)n), _mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7));
}

ALWAYS_INLINE simd simd_load_first(const float *x, size_t n)
{
    red_zone_check(x, n * sizeof *x);
    return LIKELY(n == SIMD_WIDTH) ? simd_load(x) : _mm256_maskload_ps(x, simd_first(n));
}

/* Stores the first n floats. It avoids masked stores where it can, since they are slow on AMD processors. */
ALWAYS_INLINE void simd_store_first(float *x, size_t n, simd v)
{
    red_zone_check(x, n * sizeof *x);
    if (LIKELY(n == SIMD_WIDTH))
        simd_store(x, v);
    else if (n == 1)
        *x = _mm256_cvtss_f32(v);
    else
        _mm256_maskstore_ps(x, simd_first(n), v);
}

ALWAYS_INLINE simd simd_relu(simd v)
{
    return _mm256_and_ps(v, _mm256_cmp_ps(v, simd_all(0), _CMP_NLE_UQ));
}

ALWAYS_INLINE simd simd_where_positive(simd test, simd v)
{
    return _mm256_and_ps(v, _mm256_cmp_ps(simd_all(0), test, _CMP_LT_OQ));
}

ALWAYS_INLINE unsigned simd_nonzeros(simd v)
{
    return (unsigned)_mm256_movemask_ps(_mm256_cmp_ps(v, simd_all(0), _CMP_NEQ_UQ));
}

ALWAYS_INLINE size_t simd_list_nonzeros(simd v, size_t first, float *values, uint8_t *places)
{
    /* For each value of four bits, the indices of its set bits, with a byte for each. */
    static const uint64_t ones[16] = {0x0, 0x0,   0x1,   0x100,   0x2,   0x200,   0x201,   0x20100,
                                      0x3, 0x300, 0x301, 0x30100, 0x302, 0x30200, 0x30201, 0x3020100};
    const unsigned bits = simd_nonzeros(v), low = bits % 16;
    uint64_t found = ones[low] | (ones[bits / 16] + 0x04040404) << 8 * __builtin_popcount(low);
    const __m256i order = _mm256_cvtepu8_epi32(_mm_cvtsi64_si128((long long)found));
    simd_store(values, _mm256_permutevar8x32_ps(v, order));
    found += first * UINT64_C(0x0101010101010101);
    memcpy(places, &found, sizeof found);
    return (size_t)__builtin_popcount(bits);
}

#endif
