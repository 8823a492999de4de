/* The kernels for any processor, and the choice among all. */
#include "common/math/simd/simd_plain.h"

#define KERNELS layer1_kernels_plain
#include "model/layer1/layer1_kernels.inc"

const struct layer1_kernels *layer1_kernels_pick(void)
{
#if defined(__x86_64__)
    __builtin_cpu_init();
    if (__builtin_cpu_supports("avx512f")) return &layer1_kernels_avx512;
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") && __builtin_cpu_supports("bmi"))
        return &layer1_kernels_avx2;
#elif defined(__aarch64__)
    return &layer1_kernels_neon;
#endif
    return &layer1_kernels_plain;
}
