/* The scan for NEON, with the instructions that every 64-bit ARM has. A register holds four int8 elements of each of
 * four items. */
#include "common/math/scan/scan_kernel.h"

#if defined(__aarch64__)
#include <arm_neon.h>

enum { QUARTERS = 4, QUARTER_LINE = SCAN_LINE / QUARTERS };

ALWAYS_INLINE int32x4_t add_group(int32x4_t sums, const int8_t *quarter, int8x16_t query)
{
    const int8x16_t codes = vld1q_s8(quarter);
    const int16x8_t low = vmull_s8(vget_low_s8(codes), vget_low_s8(query));
    return vpadalq_s16(sums, vpaddq_s16(low, vmull_high_s8(codes, query)));
}

ALWAYS_INLINE uint32_t test_quarter(const struct scan_test *t, int32x4_t dot, const int8_t *quarter, float *bounds)
{
    const uint32x4_t floats = vreinterpretq_u32_s8(vld1q_s8(quarter)), bits = {1, 2, 4, 8};
    const float32x4_t bound = vfmaq_f32(vreinterpretq_f32_u32(vshlq_n_u32(floats, 16)),
                                        vreinterpretq_f32_u32(vandq_u32(floats, vdupq_n_u32(0xffff0000u))),
                                        vfmaq_n_f32(vdupq_n_f32(t->slack), vcvtq_f32_s32(dot), t->step));
    vst1q_f32(bounds, bound);
    return vaddvq_u32(vbicq_u32(bits, vcleq_f32(bound, vdupq_n_f32(t->floor))));
}

void scan_run_neon(const struct scan_test *t, const int8_t *line, size_t n_blocks, float *bounds, uint16_t *passed)
{
    for (size_t b = 0; b < n_blocks; b++, line += SCAN_LINE) {
        int32x4_t dot[QUARTERS] = {{0}};
        uint32_t mask = 0;
        for (size_t g = 0; g < t->n_groups; g++, line += SCAN_LINE) {
            const int8x16_t query = vreinterpretq_s8_s32(vdupq_n_s32(scan_query_group(t, g)));
            PREFETCH(line + SCAN_AHEAD);
            for (size_t q = 0; q < QUARTERS; q++) dot[q] = add_group(dot[q], line + q * QUARTER_LINE, query);
        }
        for (size_t q = 0; q < QUARTERS; q++)
            mask |= test_quarter(t, dot[q], line + q * QUARTER_LINE, bounds + b * SCAN_BLOCK + 4 * q) << 4 * q;
        passed[b] = (uint16_t)mask;
    }
}
#endif
