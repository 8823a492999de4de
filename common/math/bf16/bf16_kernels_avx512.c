/* The bf16 kernels for AVX-512 without BF16, which widen each operand to f32. */
#if defined(__x86_64__)
#include "common/math/bf16/bf16_halves_avx512.h"

ALWAYS_INLINE void store_halves(uint16_t *x, size_t n, words w)
{
    store_packed(x, n, _mm512_cvtepi32_epi16((__m512i)w));
}

#define ROWS 4
#define VECTORS 4
#define KERNELS bf16_kernels_avx512
#define NAME "avx512"
#define RUNS_HERE() HAS_AVX512_HALVES()
#include "common/math/bf16/bf16_kernels_vector.inc"
#else
typedef int bf16_no_avx512; /* a file must declare something */
#endif
