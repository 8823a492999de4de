#if defined(__x86_64__)
#include "common/math/simd/simd_avx2.h"

#define KERNELS layer1_kernels_avx2
#include "model/layer1/layer1_kernels.inc"
#else
typedef int layer1_no_avx2; /* a file must declare something */
#endif
