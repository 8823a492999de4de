/* Splits a bf16 matrix product into parts for the kernels, and picks the kernels. */
#include "common/math/bf16/bf16.h"

#include <assert.h>
#include <math.h>

#include "common/base/bfloat16.h"
#include "common/math/bf16/bf16_kernels.h"

/* The rows of a strip are packed once for all columns, DEPTH terms at a time. */
enum { DEPTH = 1024 };

const struct bf16_kernels *const bf16_kernels_all[] = {
#if defined(__x86_64__)
    &bf16_kernels_amx,    &bf16_kernels_avx512_bf16,
    &bf16_kernels_avx512, &bf16_kernels_avx2,
#elif defined(__aarch64__)
    &bf16_kernels_neon,
#endif
    &bf16_kernels_plain,  NULL};

/* ---- products ---- */

/* Returns the strip of rows from i on and of columns [j, j + n), without its a and b. */
static struct bf16_strip strip_at(const struct gemm *g, const struct bf16_operands *x,
                                  size_t i, size_t j, size_t n)
{
    const struct bf16_source mask = {g->mask, x->mask, g->ldc};
    const size_t at = i * g->ldc + j;
    return (struct bf16_strip){.m = bf16_smaller(g->m - i, BF16_ROWS),
                               .n = n,
                               .start = g->start != NULL ? g->start + i * g->ld_start + j
                                                         : NULL,
                               .ld_start = g->ld_start,
                               .bias = g->bias != NULL ? g->bias + j : NULL,
                               .relu = g->relu,
                               .mask = bf16_source_at(mask, i, j),
                               .c = x->c == NULL ? g->c + at : NULL,
                               .narrow_c = x->c != NULL ? x->c + at : NULL,
                               .ldc = g->ldc};
}

/* Returns the memory of a transposed a that the strip after row i reads first. */
static struct prefetch_rows next_a(const struct gemm *g, struct bf16_source a, size_t i)
{
    size_t next = i + BF16_ROWS,
           size = a.narrow != NULL ? sizeof *a.narrow : sizeof *a.wide;
    if (next >= g->m || g->k == 0 || !g->a.trans) return (struct prefetch_rows){0};
    a = bf16_source_at(a, 0, next);
    return (struct prefetch_rows){
        a.narrow != NULL ? (const char *)a.narrow : (const char *)a.wide, a.ld * size,
        BF16_ROWS * size, bf16_smaller(g->k, DEPTH)};
}

/* Computes a strip. Between blocks of terms, its sums are kept in sums[m, n]. */
static void run_strip(const struct bf16_kernels *kernels, const struct gemm *g,
                      const struct bf16_operands *x, size_t i, size_t j, size_t n,
                      float *sums, size_t ld)
{
    _Alignas(64) uint32_t space[BF16_ROWS * DEPTH / 2];
    const struct bf16_source a = {g->a.v, x->a, g->a.ld};
    struct bf16_strip last = strip_at(g, x, i, j, n);
    last.next_a = next_a(g, a, i);
    size_t p = 0;
    do { /* once if k is 0 */
        size_t k = bf16_smaller(g->k - p, DEPTH);
        struct bf16_strip t = last;
        if (p + k < g->k) {
            t = (struct bf16_strip){
                .m = t.m, .n = n, .start = t.start, .ld_start = t.ld_start, .ldc = ld};
            last.start = t.c = sums;
            last.ld_start = ld;
        }
        t.depth = bf16_round_up(k, kernels->depth);
        t.ldb = bf16_packed(g->k, BF16_PANEL);
        t.b = x->b + j / BF16_PANEL * t.ldb + p / 2 * BF16_PANEL;
        bf16_set_rows(kernels, g->a.trans, k,
                      g->a.trans ? bf16_source_at(a, p, i) : bf16_source_at(a, i, p),
                      space, &t);
        kernels->multiply(&t);
        p += k;
    } while (p < g->k);
}

void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g,
              struct bf16_operands x)
{
    enum { COLUMNS = 128 };
    _Alignas(64) float sums[BF16_ROWS * COLUMNS];
    if (g->m == 0 || g->n == 0) return;
    assert(x.b != NULL && (x.c != NULL || g->c != NULL));
    if (kernels->begin) kernels->begin();
    for (size_t i = 0; i < g->m; i += BF16_ROWS) {
        if (x.c == NULL || g->k <= DEPTH) {
            run_strip(kernels, g, &x, i, 0, g->n, x.c == NULL ? g->c + i * g->ldc : NULL,
                      g->ldc);
            continue;
        }
        for (size_t j = 0; j < g->n;
             j += COLUMNS) /* a narrow c cannot hold unfinished sums */
            run_strip(kernels, g, &x, i, j, bf16_smaller(g->n - j, COLUMNS), sums,
                      COLUMNS);
    }
    if (kernels->end) kernels->end();
}

/* ---- choosing the kernels ---- */

const struct bf16_passes *bf16_passes_here(void)
{
    const struct bf16_kernels *const *kernels = bf16_kernels_all;
    while ((*kernels)->passes == NULL || !(*kernels)->runs_here()) kernels++;
    return (*kernels)->passes;
}

bool bf16_kernels_self_test(const struct bf16_kernels *kernels)
{
    enum { M = 37, N = 35, K = 70 };
    float a[M * K], b[K * N], c[M * N];
    uint32_t packed[(K + BF16_DEPTH) / 2 * 3 * BF16_PANEL];
    assert(bf16_packed(K, N) <= sizeof packed / sizeof *packed);
    for (size_t i = 0; i < M * K; i++) a[i] = (float)(i * 37 % 101) / 101 - 0.4f;
    for (size_t i = 0; i < K * N; i++) b[i] = (float)(i * 53 % 97) / 97 - 0.6f;
    bf16_pack(false, K, N, b, N, packed);
    bf16_run(kernels,
             &(struct gemm){.m = M, .n = N, .k = K, .a = {a, K, false}, .c = c, .ldc = N},
             (struct bf16_operands){.b = packed});
    bfloat16_round(M * K, a);
    bfloat16_round(K * N, b);
    for (size_t i = 0; i < M; i++)
        for (size_t j = 0; j < N; j++) {
            double sum = 0;
            for (size_t p = 0; p < K; p++)
                sum += (double)a[i * K + p] * (double)b[p * N + j];
            /* The bound allows K roundings of sums that are at most K * 0.6 * 0.6. */
            if (!(fabs((double)c[i * N + j] - sum) <= K * (K * 0.36) * 0x1p-24))
                return false;
        }
    return true;
}

const struct bf16_kernels *bf16_pick(const char **refused)
{
    const char *wrong = NULL;
    const struct bf16_kernels *const *kernels = bf16_kernels_all;
    for (; *kernels != &bf16_kernels_plain; kernels++) {
        if (!(*kernels)->runs_here()) continue;
        if (bf16_kernels_self_test(*kernels)) break;
        wrong = (*kernels)->name;
    }
    if (refused) *refused = wrong;
    return *kernels;
}

const char *bf16_name(const struct bf16_kernels *kernels)
{
    return kernels->name;
}

const char *bf16_order(const struct bf16_kernels *kernels)
{
    return kernels->own_order ? kernels->name : "f32 vectors";
}

const char *bf16_obstacle(void)
{
    for (const struct bf16_kernels *const *k = bf16_kernels_all; *k != NULL; k++) {
        const char *why = (*k)->obstacle != NULL ? (*k)->obstacle() : NULL;
        if (why != NULL) return why;
    }
    return NULL;
}
