/* Chooses the kernels for a product, and cuts products into parts. */
#include "common/math/gemm/gemm.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm_kernels.h"
#include "common/math/gemm/scratch.h"

static const float *advanced(const float *x, size_t floats)
{
    return x != NULL ? x + floats : NULL;
}

/* ---- choosing the kernels ---- */

const struct gemm_kernels *const gemm_kernels_all[] = {
#if defined(__x86_64__)
    &gemm_kernels_avx512, &gemm_kernels_avx2,
#elif defined(__aarch64__)
    &gemm_kernels_neon,
#endif
    &gemm_kernels_plain, NULL};

static void (*run_blas)(const struct gemm *g);

static const struct gemm_kernels *fastest(void)
{
    const struct gemm_kernels *const *kernels = gemm_kernels_all;
    while (kernels[1] != NULL && !kernels[0]->runs_here()) kernels++;
    return *kernels;
}

void gemm_select_blas(void (*run)(const struct gemm *g))
{
    if (run_blas != run) run_blas = run;
}

bool gemm_is_blas(void)
{
    return run_blas != NULL;
}

const char *gemm_name(void)
{
    return gemm_is_blas() ? "BLAS" : fastest()->name;
}

/* Remembers the size, because the C library may ask the processor at every call, which is slow in a virtual machine. */
size_t gemm_l1_bytes(void)
{
    enum { LEAST = 32 << 10 };
    static _Atomic size_t known;
    long bytes = (long)atomic_load_explicit(&known, memory_order_relaxed);
    if (bytes > 0) return (size_t)bytes;
#ifdef _SC_LEVEL1_DCACHE_SIZE
    bytes = sysconf(_SC_LEVEL1_DCACHE_SIZE);
#endif
    if (bytes < LEAST) bytes = LEAST;
    atomic_store_explicit(&known, (size_t)bytes, memory_order_relaxed);
    return (size_t)bytes;
}

/* ---- scratch space ---- */

static _Thread_local float *lent_scratch;

void gemm_lend_scratch(float *scratch)
{
    lent_scratch = scratch;
}

float *gemm_scratch(void)
{
    return lent_scratch;
}

/* ---- the steps before and after a product ---- */

void gemm_begin(const struct gemm *g)
{
    if (g->start == NULL || g->start == g->c) return;
    for (size_t i = 0; i < g->m; i++) memcpy(g->c + i * g->ldc, g->start + i * g->ld_start, g->n * sizeof *g->c);
}

ALWAYS_INLINE void end_row(size_t n, const float *bias, bool relu, const float *mask, float *restrict c)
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
    for (size_t i = 0; i < g->m; i++) end_row(g->n, g->bias, g->relu, advanced(g->mask, i * g->ldc), g->c + i * g->ldc);
}

/* ---- products ---- */

void gemm_chain(const struct gemm *g)
{
    assert(g->m <= 1 || g->ldc >= g->n);
    if (g->m == 0 || g->n == 0) return;
    if (g->k > 0) {
        fastest()->run(g);
        return;
    }
    for (size_t i = 0; i < g->m; i++)
        for (size_t j = 0; j < g->n; j++)
            g->c[i * g->ldc + j] = g->start != NULL ? g->start[i * g->ld_start + j] + 0 : 0;
    gemm_end(g);
}

void gemm_run(const struct gemm *g)
{
    if (gemm_is_blas())
        run_blas(g);
    else
        gemm_chain(g);
}

size_t gemm_packed_floats(size_t k, size_t n)
{
    return gemm_is_blas() ? 0 : k * gemm_packed_width(n);
}

void gemm_pack(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts, float *packed)
{
    assert(part < n_parts);
    if (k > 0 && n > 0) fastest()->pack(b, k, n, part, n_parts, packed);
}

void gemm_pack_rows(struct gemm_operand b, const size_t *rows, size_t k, size_t n, size_t part, size_t n_parts,
                    float *packed)
{
    assert(part < n_parts);
    if (k > 0 && n > 0) fastest()->pack_rows(b, rows, k, n, part, n_parts, packed);
}

/* ---- parts ---- */

struct gemm gemm_part(const struct gemm *g, size_t i, size_t m, size_t j, size_t n)
{
    assert(i + m <= g->m && j + n <= g->n);
    struct gemm part = *g;
    part.m = m;
    part.n = n;
    part.a.v = advanced(g->a.v, g->a.trans ? i : i * g->a.ld);
    part.b.v = advanced(g->b.v, g->b.trans ? j * g->b.ld : j);
    part.packed = advanced(g->packed, j * g->k);
    part.c = g->c != NULL ? g->c + i * g->ldc + j : NULL;
    part.start = advanced(g->start, i * g->ld_start + j);
    part.bias = advanced(g->bias, j);
    part.mask = advanced(g->mask, i * g->ldc + j);
    return part;
}

struct gemm gemm_terms(const struct gemm *g, size_t p, size_t k)
{
    assert(p + k <= g->k);
    struct gemm part = *g;
    part.k = k;
    part.a.v = advanced(g->a.v, g->a.trans ? p * g->a.ld : p);
    part.b.v = advanced(g->b.v, g->b.trans ? p : p * g->b.ld);
    part.packed = NULL;
    if (p > 0) {
        part.start = g->c;
        part.ld_start = g->ldc;
    }
    if (p + k < g->k) {
        part.bias = part.mask = NULL;
        part.relu = false;
    }
    return part;
}
