/* Splits a bf16 matrix product into parts for the kernels, and picks the kernels. */
#include "common/math/bf16/bf16.h"

#include <assert.h>
#include <math.h>

#include "common/base/bfloat16.h"
#include "common/math/bf16/bf16_kernels.h"
#include "common/math/gemm/scratch.h"

/* The block size along the inner dimension of a product. So many elements of a few rows of the left matrix are
 * packed at a time, and then serve all columns of the result. */
enum { DEPTH = 1024 };
/* For how many columns of the result partial sums are kept at once: FEW_COLUMNS on the stack, or MANY_COLUMNS in
 * scratch space. The latter is no power of two, so that the rows of sums do not all map to the same cache sets. */
enum { FEW_COLUMNS = 128, MANY_COLUMNS = 2048 + 32 };

const struct bf16_kernels *const bf16_kernels_all[] = {
#if defined(__x86_64__)
    &bf16_kernels_amx,    &bf16_kernels_avx512_bf16,
    &bf16_kernels_avx512, &bf16_kernels_avx2,
#elif defined(__aarch64__)
    &bf16_kernels_neon,
#endif
    &bf16_kernels_plain,  NULL};

/* ---- products ---- */

struct bf16_strip bf16_strip_of(const struct bf16_product *p, struct bf16_part part)
{
    const struct gemm *g = p->g;
    const struct bf16_source mask = {g->mask, p->x.mask, g->ldc};
    const size_t i = part.i, j = part.j, at = i * g->ldc + j;
    const size_t ldb = bf16_packed(g->k, BF16_PANEL);
    return (struct bf16_strip){.m = part.m,
                               .n = part.n,
                               .b = p->x.b + j / BF16_PANEL * ldb,
                               .ldb = ldb,
                               .start = g->start != NULL ? g->start + i * g->ld_start + j : NULL,
                               .ld_start = g->ld_start,
                               .bias = g->bias != NULL ? g->bias + j : NULL,
                               .relu = g->relu,
                               .mask = bf16_source_at(mask, i, j),
                               .c = p->x.c == NULL ? g->c + at : NULL,
                               .narrow_c = p->x.c != NULL ? p->x.c + at : NULL,
                               .ldc = g->ldc};
}

struct prefetch_rows bf16_next_a(const struct bf16_product *p, struct bf16_part part)
{
    const struct gemm *g = p->g;
    const size_t next = part.i + part.m;
    if (next >= g->m || g->k == 0 || !g->a.trans) return (struct prefetch_rows){0};
    const struct bf16_source a = bf16_a_at(p, next, 0);
    const size_t size = a.narrow != NULL ? sizeof *a.narrow : sizeof *a.wide;
    return (struct prefetch_rows){a.narrow != NULL ? (const char *)a.narrow : (const char *)a.wide, a.ld * size,
                                  part.m * size, bf16_smaller(g->k, DEPTH)};
}

/* Computes a *strip*: up to BF16_ROWS rows of a matrix product. If the result is bf16, sums[m, n] keeps the partial
 * sums in f32 between blocks of the inner dimension. */
static void run_strip(const struct bf16_product *product, struct bf16_part part, float *sums, size_t ld)
{
    _Alignas(64) uint32_t space[BF16_ROWS * DEPTH / 2];
    const struct bf16_kernels *kernels = product->kernels;
    const struct gemm *g = product->g;
    struct bf16_strip last = bf16_strip_of(product, part);
    last.next_a = bf16_next_a(product, part);
    size_t p = 0;
    do { /* runs once even if k is 0 */
        size_t k = bf16_smaller(g->k - p, DEPTH);
        struct bf16_strip t = last;
        if (p + k < g->k) {
            t = (struct bf16_strip){.m = t.m,
                                    .n = t.n,
                                    .b = t.b,
                                    .ldb = t.ldb,
                                    .start = t.start,
                                    .ld_start = t.ld_start,
                                    .c = t.c != NULL ? t.c : sums,
                                    .ldc = t.c != NULL ? t.ldc : ld};
            last.start = t.c;
            last.ld_start = t.ldc;
        }
        t.depth = bf16_round_up(k, kernels->depth);
        t.b += p / 2 * BF16_PANEL;
        bf16_set_rows(kernels, g->a.trans, k, bf16_a_at(product, part.i, p), space, &t);
        kernels->multiply(&t);
        p += k;
    } while (p < g->k);
}

/* Computes a block of a matrix product, at most `columns` columns at a time. sums[BF16_ROWS, columns] is room for
 * partial sums. */
static void run_strips(const struct bf16_product *p, struct bf16_part part, float *sums, size_t columns)
{
    for (size_t i = 0; i < part.m; i += BF16_ROWS)
        for (size_t j = 0; j < part.n; j += columns)
            run_strip(p,
                      (struct bf16_part){part.i + i, bf16_smaller(part.m - i, BF16_ROWS), part.j + j,
                                         bf16_smaller(part.n - j, columns)},
                      sums, columns);
}

/* Whether a product needs room for partial sums in f32, which a result in bf16 cannot hold. */
static bool needs_sums(const struct bf16_product *p)
{
    return p->x.c != NULL && p->g->k > DEPTH;
}

void bf16_run_part(const struct bf16_product *p, struct bf16_part part)
{
    _Alignas(64) float sums[BF16_ROWS * FEW_COLUMNS];
    run_strips(p, part, sums, needs_sums(p) ? FEW_COLUMNS : part.n);
}

/* Computes a matrix product without skipping the zeros of the left matrix. The result is computed in ranges of
 * columns, and an f32 left matrix must be rounded to bf16 again for each range, so wide ranges are faster. Their
 * width is limited by the room for partial sums. So these go into the scratch space if there is one, which is far
 * larger than the stack. */
static void run_all_terms(const struct bf16_product *p)
{
    const struct bf16_part all = {.m = p->g->m, .n = p->g->n};
    if (!needs_sums(p) || p->x.a != NULL || all.n <= FEW_COLUMNS || gemm_scratch() == NULL) {
        bf16_run_part(p, all);
        return;
    }
    struct scratch scratch = scratch_whole();
    run_strips(p, all, scratch_take(&scratch, BF16_ROWS * MANY_COLUMNS * sizeof(float)), MANY_COLUMNS);
}

void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g, struct bf16_operands x)
{
    const struct bf16_product p = {kernels, g, x};
    if (g->m == 0 || g->n == 0) return;
    assert(x.b != NULL && (x.c != NULL || g->c != NULL));
    if (kernels->skip_zeros && kernels->skip_zeros(&p)) return;
    if (kernels->begin) kernels->begin();
    run_all_terms(&p);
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
    bf16_run(kernels, &(struct gemm){.m = M, .n = N, .k = K, .a = {a, K, false}, .c = c, .ldc = N},
             (struct bf16_operands){.b = packed});
    bfloat16_round(M * K, a);
    bfloat16_round(K * N, b);
    for (size_t i = 0; i < M; i++)
        for (size_t j = 0; j < N; j++) {
            double sum = 0;
            for (size_t p = 0; p < K; p++) sum += (double)a[i * K + p] * (double)b[p * N + j];
            /* The tolerance is the worst rounding error of K additions in f32, where each sum is at most K * 0.6 *
             * 0.6. */
            if (!(fabs((double)c[i * N + j] - sum) <= K * (K * 0.36) * 0x1p-24)) return false;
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
