/* The f32 products for NEON. */
#if defined(__aarch64__)
#include "common/math/simd/simd_neon.h"

#define KERNELS gemm_kernels_neon
#define NAME "neon"
#define RUNS_HERE() true
#include "common/math/gemm/gemm_kernels.inc"
#else
typedef int gemm_no_neon; /* a file must declare something */
#endif
