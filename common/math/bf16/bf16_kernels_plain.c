/* The bf16 kernels in plain C, for processors without AVX2. */
#include "common/math/simd/simd_plain.h"

typedef uint32_t words VECTOR_OF(16);

static words load_halves(const uint16_t *x, size_t n)
{
    words w = {0};
    for (size_t i = 0; i < n; i++) w[i] = x[i];
    return w;
}

static void store_halves(uint16_t *x, size_t n, words w)
{
    for (size_t i = 0; i < n; i++) x[i] = (uint16_t)w[i];
}

/* A product of two bf16 is exact, so it need not be fused to give the same bits. */
#define MULTIPLY_ADD(a, b, c) ((c) + (a) * (b))
#define ROWS 2
#define VECTORS 4
#define KERNELS bf16_kernels_plain
#define NAME "plain"
#define RUNS_HERE() true
#include "common/math/bf16/bf16_kernels_vector.inc"
