/* The bf16 kernels for AVX2, which widen each operand to f32. */
#if defined(__x86_64__)
#pragma GCC target("avx2,fma")
#include <immintrin.h>

#define VW 8
#define V __m256
#define PAIRS __m256i
#define LOAD(p) _mm256_loadu_ps(p)
#define STORE(p, v) _mm256_storeu_ps(p, v)
#define LOAD_PAIRS(p) _mm256_loadu_si256((const __m256i *)(p))
#define BROADCAST_PAIR(x) _mm256_set1_epi32((int)(x))
#define LOW(x) _mm256_castsi256_ps(_mm256_slli_epi32(x, 16))
#define HIGH(x)                                                                          \
    _mm256_castsi256_ps(_mm256_and_si256(x, _mm256_set1_epi32((int)0xffff0000)))
#define DOT(s, x, y) _mm256_fmadd_ps(HIGH(x), HIGH(y), _mm256_fmadd_ps(LOW(x), LOW(y), s))
/* The 16 registers hold 4 x 2 sums, and both halves of a row of b and of a pair of a. */
#define ROWS 4
#define VECTORS 2
#define KERNELS bf16_kernels_avx2
#define NAME "avx2"
#define RUNS_HERE() (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma"))
#include "common/math/bf16/bf16_kernels_vector.inc"
#else
typedef int bf16_no_avx2; /* a file must declare something */
#endif
