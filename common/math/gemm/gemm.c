/* Sends each product to a kernel that gives the same bits as BLAS, or else to BLAS. */
#include "common/math/gemm/gemm.h"

#include <assert.h>
#include <pthread.h>
#include <stdint.h>

#include "common/math/gemm/blas.h"
#include "common/math/gemm/gemm_kernel.h"

void gemm_run_blas(const struct gemm *g)
{
    gemm_begin(g);
    blas_gemm(g->a.trans, g->b.trans, g->m, g->n, g->k, 1, g->a.v, g->a.ld, g->b.v,
              g->b.ld, g->start != NULL ? 1 : 0, g->c, g->ldc);
    gemm_end(g);
}

/* ---- choosing the kernel ---- */

enum { TEST_FLOATS = 48 * 1024 }; /* the largest matrix of the self-test */

static bool same_as_blas(const struct gemm_kernel *kernel, size_t m, size_t n, size_t k,
                         const float *numbers)
{
    float want[TEST_FLOATS], got[TEST_FLOATS];
    assert(m * n <= TEST_FLOATS && m * k <= TEST_FLOATS && k * n < TEST_FLOATS);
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
        if (!kernel->supports(&g)) continue;
        gemm_run_blas(&g);
        g.c = got;
        kernel->run(&g);
        for (size_t i = 0; i < m * n; i++)
            if (got[i] != want[i]) return false;
    }
    return true;
}

const struct gemm_kernel *gemm_kernel_at(size_t i)
{
    const struct gemm_kernel *here[3];
    size_t n = 0;
    if (__builtin_cpu_supports("avx512f")) {
        here[n++] = &gemm_skylake;
        here[n++] = &gemm_cooper_lake;
    }
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma") &&
        __builtin_cpu_supports("bmi"))
        here[n++] = &gemm_haswell;
    return i < n ? here[i] : NULL;
}

static pthread_once_t once = PTHREAD_ONCE_INIT;
static const struct gemm_kernel *chosen; /* written once; NULL means BLAS */

/* The shapes cover small products, and both full and halved blocks of n and of k. */
static void choose(void)
{
    static const size_t shapes[][3] = {
        {16, 16, 16}, {20, 80, 64}, {32, 680, 16}, {32, 40, 680}, {32, 48, 936}};
    float numbers[TEST_FLOATS];
    for (size_t i = 0; i < TEST_FLOATS; i++)
        numbers[i] = (float)(i * 37 % 1009) / 1009 - 0.45f;
    for (size_t i = 0; (chosen = gemm_kernel_at(i)) != NULL; i++) {
        bool same = true;
        for (size_t s = 0; s < sizeof shapes / sizeof *shapes && same; s++)
            same =
                same_as_blas(chosen, shapes[s][0], shapes[s][1], shapes[s][2], numbers);
        if (same) return;
    }
}

static bool kernel_supports(const struct gemm *g)
{
    pthread_once(&once, choose);
    return chosen != NULL && chosen->supports(g);
}

const char *gemm_name(void)
{
    pthread_once(&once, choose);
    return chosen != NULL ? chosen->name : "BLAS";
}

size_t gemm_cache_floats(size_t k, size_t n)
{
    /* A kernel that supports this k and n for some m supports them for this m. */
    const struct gemm g = {.m = 8192, .n = n, .k = k};
    return kernel_supports(&g) ? chosen->packed(k, n) : 0;
}

void gemm_run(const struct gemm *g)
{
    assert(g->m <= 1 || g->ldc >= g->n);
    assert(g->cache == NULL || (uintptr_t)g->cache->packed % 64 == 0);
    if (kernel_supports(g))
        chosen->run(g);
    else
        gemm_run_blas(g);
}
