/* The vector operations of simd_plain.h for NEON, which every aarch64 processor has. */
#ifndef MTPS_MATH_SIMD_SIMD_NEON_H
#define MTPS_MATH_SIMD_SIMD_NEON_H

#if defined(__aarch64__)
#include <arm_neon.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/compiler.h"

#define SIMD_WIDTH 4
#define SIMD_REGISTERS 32
typedef float32x4_t simd;

#define simd_load vld1q_f32
#define simd_store vst1q_f32
#define simd_all vdupq_n_f32
#define simd_add vaddq_f32
#define simd_mul vmulq_f32

ALWAYS_INLINE simd simd_fma(simd a, simd b, simd c)
{
    return vfmaq_f32(c, b, a);
}

/* Loads the first n floats. NEON has no masks for memory, so they move one at a time. */
ALWAYS_INLINE simd simd_load_first(const float *x, size_t n)
{
    if (LIKELY(n == SIMD_WIDTH)) return simd_load(x);
    simd v = simd_all(0);
    if (n > 0) v = vld1q_lane_f32(x, v, 0);
    if (n > 1) v = vld1q_lane_f32(x + 1, v, 1);
    if (n > 2) v = vld1q_lane_f32(x + 2, v, 2);
    return v;
}

ALWAYS_INLINE void simd_store_first(float *x, size_t n, simd v)
{
    if (LIKELY(n == SIMD_WIDTH)) {
        simd_store(x, v);
        return;
    }
    if (n > 0) vst1q_lane_f32(x, v, 0);
    if (n > 1) vst1q_lane_f32(x + 1, v, 1);
    if (n > 2) vst1q_lane_f32(x + 2, v, 2);
}

/* This maximum keeps NaN, and puts +0 above -0. */
ALWAYS_INLINE simd simd_relu(simd v)
{
    return vmaxq_f32(v, simd_all(0));
}

ALWAYS_INLINE simd simd_where_positive(simd test, simd v)
{
    return vreinterpretq_f32_u32(vandq_u32(vreinterpretq_u32_f32(v), vcgtzq_f32(test)));
}

ALWAYS_INLINE unsigned simd_nonzeros(simd v)
{
    return vaddvq_u32(vbicq_u32((uint32x4_t){1, 2, 4, 8}, vceqzq_f32(v)));
}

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

#endif
