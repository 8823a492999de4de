/* The kernels of the first layer for NEON. */
#if defined(__aarch64__)
#include "common/math/simd/simd_neon.h"

#define KERNELS layer1_kernels_neon
#include "model/layer1/layer1_kernels.inc"
#else
typedef int layer1_no_neon; /* ISO C forbids a file without a declaration */
#endif
