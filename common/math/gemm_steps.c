/* The elementwise steps of gemm.h. They need no BLAS, so scoring has them too. */
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/gemm.h"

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
