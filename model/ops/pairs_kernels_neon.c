#if defined(__aarch64__)
#include "common/math/simd/simd_neon.h"

#define KERNELS pairs_kernels_neon
#include "model/ops/pairs_kernels.inc"
#else
typedef int pairs_no_neon; /* ISO C forbids a file without a declaration */
#endif
