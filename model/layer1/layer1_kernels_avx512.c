#if defined(__x86_64__)
#include "common/math/simd/simd_avx512.h"

#define KERNELS layer1_kernels_avx512
#include "model/layer1/layer1_kernels.inc"
#else
typedef int layer1_no_avx512; /* a file must declare something */
#endif
