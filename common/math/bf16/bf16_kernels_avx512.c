/* The bf16 kernels for AVX-512 BF16. */
#if defined(__x86_64__)
#ifndef MTPS_EMULATED_AVX512 /* tests bring their own intrinsics */
#pragma GCC target("avx512f,avx512bf16")
#include <immintrin.h>
#endif

#define VW 16
#define V __m512
#define PAIRS __m512bh
#define LOAD(p) _mm512_loadu_ps(p)
#define STORE(p, v) _mm512_storeu_ps(p, v)
#define LOAD_PAIRS(p) ((__m512bh)_mm512_loadu_si512(p))
#define BROADCAST_PAIR(x) ((__m512bh)_mm512_set1_epi32((int)(x)))
#define DOT(s, x, y) _mm512_dpbf16_ps(s, x, y)
#define ROWS 8
#define VECTORS 2
#define KERNELS bf16_kernels_avx512
#define NAME "avx512_bf16"
#define RUNS_HERE()                                                                      \
    (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bf16"))
#include "common/math/bf16/bf16_kernels_vector.inc"
#else
typedef int bf16_no_avx512; /* a file must declare something */
#endif
