#if defined(__x86_64__)
#include "common/math/simd/simd_avx2.h"

#define KERNELS pairs_kernels_avx2
#include "model/ops/pairs_kernels.inc"
#else
typedef int pairs_no_avx2; /* ISO C forbids a file without a declaration */
#endif
