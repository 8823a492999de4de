/* The steps before and after a product. They need no BLAS, so the scoring library can link
 * them. */
#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm_kernel.h"

void gemm_begin(const struct gemm *g)
{
    if (g->start == NULL || g->start == g->c) return;
    for (size_t i = 0; i < g->m; i++)
        memcpy(g->c + i * g->ldc, g->start + i * g->ld_start, g->n * sizeof *g->c);
}

ALWAYS_INLINE void end_row(size_t n, const float *bias, bool relu, const float *mask,
                           float *restrict c)
{
    if (bias != NULL)
        for (size_t j = 0; j < n; j++) c[j] += bias[j];
    if (relu)
        for (size_t j = 0; j < n; j++) c[j] = c[j] <= 0 ? 0 : c[j];
    if (mask != NULL)
        for (size_t j = 0; j < n; j++) c[j] = mask[j] > 0 ? c[j] : 0;
}

VECTOR_CLONES void gemm_end(const struct gemm *g)
{
    for (size_t i = 0; i < g->m; i++)
        end_row(g->n, g->bias, g->relu, g->mask != NULL ? g->mask + i * g->ldc : NULL,
                g->c + i * g->ldc);
}

struct gemm gemm_block(const struct gemm *g, size_t p, size_t k, size_t j, size_t n)
{
    assert(p + k <= g->k && j + n <= g->n);
    struct gemm part = *g;
    part.k = k;
    part.n = n;
    part.a.v += g->a.trans ? p * g->a.ld : p;
    part.b.v += g->b.trans ? j * g->b.ld + p : p * g->b.ld + j;
    part.c += j;
    if (p > 0) {
        part.start = part.c;
        part.ld_start = part.ldc;
    } else if (g->start != NULL) {
        part.start += j;
    }
    bool last = p + part.k == g->k;
    part.bias = last && g->bias != NULL ? g->bias + j : NULL;
    part.relu = last && g->relu;
    part.mask = last && g->mask != NULL ? g->mask + j : NULL;
    return part;
}
