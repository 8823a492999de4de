#include "common/math/gemm.h"

#include <pthread.h>

#include "common/math/blas.h"
#include "common/math/gemm_avx2.h"

void gemm_run_blas(const struct gemm *g)
{
    gemm_begin(g);
    blas_gemm(g->a.trans, g->b.trans, g->m, g->n, g->k, 1, g->a.v, g->a.ld, g->b.v,
              g->b.ld, g->start != NULL ? 1 : 0, g->c, g->ldc);
    gemm_end(g);
}

/* ---- the choice of the kernel ---- */

enum { TEST_FLOATS = 32 * 1024 }; /* of any matrix of the test */

static bool same_as_blas(size_t m, size_t n, size_t k, const float *numbers)
{
    float want[TEST_FLOATS], got[TEST_FLOATS];
    const struct gemm_operand a[] = {{numbers, k, false}, {numbers, m, true}};
    const struct gemm_operand b[] = {{numbers + 1, n, false}, {numbers + 1, k, true}};
    for (size_t form = 0; form < 4; form++) {
        struct gemm g = {.m = m,
                         .n = n,
                         .k = k,
                         .a = a[form / 2],
                         .b = b[form % 2],
                         .c = want,
                         .ldc = n};
        gemm_run_blas(&g);
        g.c = got;
        gemm_avx2_run(&g);
        for (size_t i = 0; i < m * n; i++)
            if (got[i] != want[i]) return false;
    }
    return true;
}

static pthread_once_t chosen = PTHREAD_ONCE_INIT;
static bool fused; /* written once */

/* A small product, and ones with whole and halved blocks of columns and of k. */
static void choose(void)
{
    float numbers[TEST_FLOATS];
    if (!gemm_avx2_runs_here()) return;
    for (size_t i = 0; i < TEST_FLOATS; i++)
        numbers[i] = (float)(i * 37 % 1009) / 1009 - 0.45f;
    fused = same_as_blas(16, 16, 16, numbers) && same_as_blas(32, 680, 16, numbers) &&
            same_as_blas(32, 40, 680, numbers);
}

bool gemm_is_fused(void)
{
    pthread_once(&chosen, choose);
    return fused;
}

size_t gemm_cache_floats(size_t k, size_t n)
{
    const struct gemm g = {.m = GEMM_AVX2_MAX_ROWS, .n = n, .k = k};
    return gemm_avx2_takes(&g) && gemm_is_fused() ? gemm_avx2_packed(k, n) : 0;
}

void gemm_run(const struct gemm *g)
{
    if (gemm_avx2_takes(g) && gemm_is_fused())
        gemm_avx2_run(g);
    else
        gemm_run_blas(g);
}
