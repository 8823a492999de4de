/* Splits a bf16 matrix product into parts for the kernels, and picks the kernels. */
#include "common/math/bf16/bf16.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/compiler.h"
#include "common/math/bf16/bf16_kernels.h"
#include "common/math/vec_impl.h"

/* c is computed in parts of ROWS x COLS, whose sums stay in the L1 cache until they are
 * stored. The rows of a are packed once for all columns, unless k exceeds DEPTH. */
enum { ROWS = BF16_MAX_ROWS, COLS = 4 * BF16_MAX_COLS, DEPTH = 1024 };

const struct bf16_kernels *const bf16_kernels_all[] = {
#if defined(__x86_64__)
    &bf16_kernels_amx, &bf16_kernels_avx512, &bf16_kernels_avx2,
#endif
    &bf16_kernels_plain, NULL};

/* ---- products ---- */

struct bf16_part {
    size_t i, j, m, n; /* first row and column in c; rows and columns */
    float *sums;       /* [ROWS, COLS] */
    uint32_t *a;       /* [ROWS, DEPTH / 2] */
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

size_t bf16_depth(const struct bf16_kernels *kernels, size_t k)
{
    return bf16_round_up(k, kernels->depth);
}

/* Returns the part's rows of a, from column p on. They are packed first, unless they are
 * already bf16 and fill whole blocks. */
static struct bf16_block rows_of_a(const struct bf16_kernels *kernels,
                                   const struct gemm *g, const uint16_t *narrow,
                                   const struct bf16_part *t, size_t p)
{
    size_t k = smaller(g->k - p, DEPTH), depth = bf16_depth(kernels, k);
    struct bf16_source a = {g->a.v, narrow, g->a.ld};
    a = g->a.trans ? bf16_source_at(a, p, t->i) : bf16_source_at(a, t->i, p);
    if (narrow != NULL && !g->a.trans && k == depth && t->m % kernels->rows == 0)
        return (struct bf16_block){.depth = depth, .a = a.narrow, .lda = a.ld};
    if (t->j == 0 || g->k > DEPTH) bf16_pack_rows(kernels, g->a.trans, t->m, k, a, t->a);
    return (struct bf16_block){.depth = depth, .a = (uint16_t *)t->a, .lda = depth};
}

static void multiply_part(const struct bf16_kernels *kernels, const struct gemm *g,
                          const struct bf16_operands *x, const struct bf16_part *t)
{
    if (g->k == 0) memset(t->sums, 0, t->m * COLS * sizeof *t->sums);
    for (size_t i = 0; i < t->m && g->start != NULL; i++)
        memcpy(t->sums + i * COLS, g->start + (t->i + i) * g->ld_start + t->j,
               t->n * sizeof *t->sums);
    for (size_t p = 0; p < g->k; p += DEPTH) {
        struct bf16_block block = rows_of_a(kernels, g, x->a, t, p);
        const uint16_t *a = block.a;
        block.ldb = bf16_packed(g->k, BF16_PANEL);
        block.ldc = COLS;
        block.accumulate = p > 0 || g->start != NULL;
        for (size_t j = 0; j < t->n; j += kernels->cols) {
            block.b = x->b + (t->j + j) / BF16_PANEL * block.ldb + p / 2 * BF16_PANEL;
            block.one_panel = t->n - j <= BF16_PANEL;
            for (size_t i = 0; i < t->m; i += kernels->rows) {
                block.a = a + i * block.lda;
                block.c = t->sums + i * COLS + j;
                kernels->block(&block);
            }
        }
    }
}

/* Adds the bias to the sums and applies ReLU, in one pass. `to` may be the sums. */
VECTOR_CLONES
static void finish_part(const struct gemm *g, const struct bf16_part *t, float *to,
                        size_t ld)
{
    static const float zeros[COLS];
    const float *bias = g->bias != NULL ? g->bias + t->j : zeros, *sums = t->sums;
    const float least = g->relu ? 0 : -INFINITY;
    for (size_t i = t->i; i < t->i + t->m; i++, sums += COLS, to += ld) {
        ELEMENTWISE
        for (size_t j = 0; j < t->n; j++) {
            float y = sums[j] + bias[j];
            to[j] = y < least ? least : y; /* keeps NaN */
        }
    }
}

VECTOR_CLONES
static void mask_narrow(size_t m, size_t n, const uint16_t *mask, uint16_t *restrict c,
                        size_t ld)
{
    enum { PLUS_INFINITY = 0x7f80 };
    for (size_t i = 0; i < m; i++, mask += ld, c += ld)
        for (size_t j = 0; j < n; j++)
            c[j] &= mask[j] > 0 && mask[j] <= PLUS_INFINITY ? UINT16_MAX : 0;
}

static void store_part(const struct gemm *g, const struct bf16_operands *x,
                       const struct bf16_part *t)
{
    size_t at = t->i * g->ldc + t->j;
    if (x->c != NULL) {
        if (g->bias != NULL || g->relu) finish_part(g, t, t->sums, COLS);
        bf16_narrow(t->m, t->n, t->sums, COLS, x->c + at, g->ldc);
        if (x->mask != NULL) mask_narrow(t->m, t->n, x->mask + at, x->c + at, g->ldc);
        return;
    }
    finish_part(g, t, g->c + at, g->ldc);
    if (g->mask == NULL) return;
    gemm_end(&(struct gemm){
        .m = t->m, .n = t->n, .c = g->c + at, .ldc = g->ldc, .mask = g->mask + at});
}

void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g,
              struct bf16_operands x)
{
    _Alignas(64) float sums[ROWS * COLS];
    _Alignas(64) uint32_t a[ROWS * DEPTH / 2];
    if (g->m == 0 || g->n == 0) return;
    assert(x.b != NULL && (x.c != NULL || g->c != NULL));
    assert(kernels->rows <= ROWS && kernels->cols <= BF16_MAX_COLS);
    assert(x.mask == NULL || x.c != NULL);
    if (kernels->begin) kernels->begin();
    for (size_t i = 0; i < g->m; i += ROWS)
        for (size_t j = 0; j < g->n; j += COLS) {
            struct bf16_part t = {
                i, j, smaller(g->m - i, ROWS), smaller(g->n - j, COLS), sums, a};
            multiply_part(kernels, g, &x, &t);
            store_part(g, &x, &t);
        }
    if (kernels->end) kernels->end();
}

void bf16_gemm(const struct bf16_kernels *kernels, bool trans, size_t m, size_t n,
               size_t k, const float *a, size_t lda, const uint32_t *packed, bool add,
               float *c, size_t ldc)
{
    struct gemm g = {
        .m = m, .n = n, .k = k, .a = {a, lda, trans}, .ldc = ldc, .ld_start = ldc};
    g.c = c;
    g.start = add ? c : NULL;
    bf16_run(kernels, &g, (struct bf16_operands){.b = packed});
}

/* ---- choosing the kernels ---- */

bool bf16_kernels_self_test(const struct bf16_kernels *kernels)
{
    enum { M = 37, N = 35, K = 70 };
    float a[M * K], b[K * N], c[M * N];
    uint32_t packed[(K + BF16_DEPTH) / 2 * 2 * BF16_MAX_COLS];
    assert(bf16_packed(K, N) <= sizeof packed / sizeof *packed);
    for (size_t i = 0; i < M * K; i++) a[i] = (float)(i * 37 % 101) / 101 - 0.4f;
    for (size_t i = 0; i < K * N; i++) b[i] = (float)(i * 53 % 97) / 97 - 0.6f;
    bf16_pack(false, K, N, b, N, packed);
    bf16_gemm(kernels, false, M, N, K, a, K, packed, false, c, N);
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
