/* The bf16 kernels for AVX2, which widen each operand to f32. */
#if defined(__x86_64__)
#include "common/math/simd/simd_avx2.h"

#include <stdint.h>
#include <string.h>

typedef uint32_t words VECTOR_OF(32);

ALWAYS_INLINE words load_halves(const uint16_t *x, size_t n)
{
    uint16_t padded[SIMD_WIDTH];
    if (UNLIKELY(n < SIMD_WIDTH)) x = memcpy(memset(padded, 0, sizeof padded), x, n * sizeof *x);
    return (words)_mm256_cvtepu16_epi32(_mm_loadu_si128((const __m128i *)x));
}

ALWAYS_INLINE void store_halves(uint16_t *x, size_t n, words w)
{
    __m128i halves = _mm_packus_epi32(_mm256_castsi256_si128((__m256i)w), _mm256_extracti128_si256((__m256i)w, 1));
    uint16_t all[SIMD_WIDTH];
    _mm_storeu_si128((__m128i *)(n == SIMD_WIDTH ? x : all), halves);
    if (UNLIKELY(n < SIMD_WIDTH)) memcpy(x, all, n * sizeof *x);
}

/* The rows of the result that are computed at once. The 16 registers hold 4 x 2 vectors of sums, and the widened
 * operands. */
#define ROWS 4
#define VECTORS 2
#define KERNELS bf16_kernels_avx2
#define NAME "avx2"
#define RUNS_HERE() (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") && __builtin_cpu_supports("bmi"))
#include "common/math/bf16/bf16_kernels_vector.inc"
#else
typedef int bf16_no_avx2; /* a file must declare something */
#endif
