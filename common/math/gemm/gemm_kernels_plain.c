/* The f32 products for any processor. */
#include "common/math/simd/simd_plain.h"

#define KERNELS gemm_kernels_plain
#define NAME "plain"
#define RUNS_HERE() true
#include "common/math/gemm/gemm_kernels.inc"
