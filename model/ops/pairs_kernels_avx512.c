#if defined(__x86_64__)
#include "common/math/simd/simd_avx512.h"

#define KERNELS pairs_kernels_avx512
#include "model/ops/pairs_kernels.inc"
#else
typedef int pairs_no_avx512; /* ISO C forbids a file without a declaration */
#endif
