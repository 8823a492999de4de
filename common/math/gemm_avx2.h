/* gemm.h for AVX2. It reads a in place, packs b alone and writes c once.
 *
 * Sums follow the order that OpenBLAS has on Haswell and Zen, so that a model has the
 * same bits with either:
 *   - k and the columns are cut in blocks of 320; the last two blocks share what is left.
 *     The sum of a block of k starts at 0 and is then added to c.
 *   - A tile of 6 x 16 outputs is one chain of fused multiply-adds each. A tile of 8
 *     columns has two chains, over even and over odd k, which are added at the end.
 *   - Of 12 rows, the upper 6 begin with a tile of 8 columns. The rows after the last 12
 *     have only such tiles; but 8 such rows have one chain after the first block of
 *     columns. */
#ifndef MTPS_MATH_GEMM_AVX2_H
#define MTPS_MATH_GEMM_AVX2_H

#include "common/math/gemm.h"

enum { GEMM_AVX2_MAX_ROWS = 8192 }; /* BLAS cuts far longer matrices in blocks, too */

static inline bool gemm_avx2_runs_here(void)
{
    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma");
}

/* Is the product made of whole tiles? BLAS sums 8 columns alone in yet another order. */
static inline bool gemm_avx2_takes(const struct gemm *g)
{
    return g->m % 4 == 0 && g->n % 8 == 0 && g->k % 8 == 0 && g->k > 0 && g->m > 0 &&
           g->n > 8 && g->m <= GEMM_AVX2_MAX_ROWS;
}

/* Floats of all blocks of a packed b. */
size_t gemm_avx2_packed(size_t k, size_t n);
/* Needs 420 KB of stack. */
void gemm_avx2_run(const struct gemm *g);

#endif
