/* The bf16 kernels for NEON, which widen each operand to f32. */
#if defined(__aarch64__)
#include "common/math/simd/simd_neon.h"

#include <stdint.h>
#include <string.h>

typedef uint32_t words VECTOR_OF(16);

ALWAYS_INLINE words load_halves(const uint16_t *x, size_t n)
{
    uint16_t padded[SIMD_WIDTH];
    if (UNLIKELY(n < SIMD_WIDTH)) x = memcpy(memset(padded, 0, sizeof padded), x, n * sizeof *x);
    return (words)vmovl_u16(vld1_u16(x));
}

ALWAYS_INLINE void store_halves(uint16_t *x, size_t n, words w)
{
    uint16_t all[SIMD_WIDTH];
    vst1_u16(n == SIMD_WIDTH ? x : all, vmovn_u32((uint32x4_t)w));
    if (UNLIKELY(n < SIMD_WIDTH)) memcpy(x, all, n * sizeof *x);
}

/* The rows of the result that are computed at once. The 32 registers hold 4 x 4 vectors of sums, and the widened
 * operands. */
#define ROWS 4
#define VECTORS 4
#define KERNELS bf16_kernels_neon
#define NAME "neon"
#define RUNS_HERE() true
#include "common/math/bf16/bf16_kernels_vector.inc"
#else
typedef int bf16_no_neon; /* a file must declare something */
#endif
