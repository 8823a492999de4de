/* The products that training takes from BLAS. The library never trains: its forward pass
 * multiplies by common/math/chain/chain.h, and this keeps BLAS and its threads out of it. */
#include "common/math/gemm/blas.h"
#include "common/math/gemm/gemm.h"

void blas_gemm(bool trans_a, bool trans_b, size_t m, size_t n, size_t k, float alpha,
               const float *a, size_t lda, const float *b, size_t ldb, float beta, float *c,
               size_t ldc)
{
    blas_gemm_reference(trans_a, trans_b, m, n, k, alpha, a, lda, b, ldb, beta, c, ldc);
}

void gemm_run(const struct gemm *g)
{
    gemm_begin(g);
    blas_gemm_reference(g->a.trans, g->b.trans, g->m, g->n, g->k, 1, g->a.v, g->a.ld, g->b.v,
                        g->b.ld, g->start != NULL ? 1 : 0, g->c, g->ldc);
    gemm_end(g);
}

size_t gemm_cache_floats(UNUSED size_t k, UNUSED size_t n)
{
    return 0;
}
