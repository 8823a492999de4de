/* The f32 products for AVX-512. */
#if defined(__x86_64__)
#include "common/math/simd/simd_avx512.h"

#define KERNELS gemm_kernels_avx512
#define NAME "avx512"
#define RUNS_HERE() __builtin_cpu_supports("avx512f")
#include "common/math/gemm/gemm_kernels.inc"
#else
typedef int gemm_no_avx512; /* a file must declare something */
#endif
