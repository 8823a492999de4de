#include "common/math/bf16.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/bf16_kernels.h"
#include "common/math/transpose.h"

/* Rows and pairs of a that are packed at a time: with a panel of b they stay in the nearest
 * caches. Sums go on through c, which keeps every bit of a float. */
enum { ROWS = 64, PAIRS = 256 };

const struct bf16_kernels *const bf16_kernels_all[] = {
#if defined(__x86_64__)
    &bf16_kernels_amx, &bf16_kernels_avx512, &bf16_kernels_avx2,
#endif
    &bf16_kernels_plain, NULL};

static size_t round_up(size_t n, size_t multiple)
{
    return (n + multiple - 1) / multiple * multiple;
}

/* ---- rounding ---- */

/* The upper half is the number; NaN stays NaN. */
ALWAYS_INLINE uint32_t rounded(float x)
{
    uint32_t u;
    memcpy(&u, &x, sizeof u);
    return isnan(x) ? u | 0x400000u : u + 0x7fffu + (u >> 16 & 1);
}

ALWAYS_INLINE uint32_t pair(float first, float second)
{
    return rounded(first) >> 16 | (rounded(second) & 0xffff0000u);
}

VECTOR_CLONES void bf16_round(size_t n, const float *x, float *y)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u = rounded(x[i]) & 0xffff0000u;
        memcpy(&y[i], &u, sizeof u);
    }
}

/* ---- packing: pairs of rows, or of columns, and zeros behind the last ---- */

/* The pair of rows 2 p and 2 p + 1 of x[rows, n] in column j goes to to[p * step + j]; after
 * every BF16_PANEL columns, to moves on by panel_step instead. x is read as it lies. */
VECTOR_CLONES
static void pair_rows(size_t rows, size_t n, const float *x, size_t ldx, size_t step,
                      size_t panel_step, uint32_t *restrict to)
{
    enum { AHEAD = 4 };
    for (size_t r = 0; r < rows; r += 2, x += 2 * ldx, to += step) {
        size_t j = 0;
        for (; j + BF16_PANEL <= n && r + 1 < rows; j += BF16_PANEL) {
            uint32_t *panel = to + j / BF16_PANEL * panel_step;
            PREFETCH(x + AHEAD * ldx + j);
            PREFETCH(x + (AHEAD + 1) * ldx + j);
#pragma GCC                                                                              \
    unroll 2 /* of vectors; gcc makes none of a loop that it has unrolled in full */
            for (size_t i = 0; i < BF16_PANEL; i++)
                panel[i] = pair(x[j + i], x[ldx + j + i]);
        }
        for (; j < n; j++)
            to[j / BF16_PANEL * panel_step + j % BF16_PANEL] =
                pair(x[j], r + 1 < rows ? x[ldx + j] : 0);
    }
}

/* to[r * step + p] = the pair of columns 2 p and 2 p + 1 of row r of x[rows, n]. */
VECTOR_CLONES
static void pair_columns(size_t rows, size_t n, const float *x, size_t ldx, size_t step,
                         uint32_t *restrict to)
{
    for (size_t r = 0; r < rows; r++, x += ldx, to += step) {
        for (size_t p = 0; p < n / 2; p++) to[p] = pair(x[2 * p], x[2 * p + 1]);
        if (n % 2) to[n / 2] = pair(x[n - 1], 0);
    }
}

/* A transposed operand is paired as it lies, a piece at a time, and then turned. */
enum { PIECE_ROWS = BF16_PANEL, PIECE_COLS = ROWS };

/* to[j * step + i] = piece[i, j], for rows x n pairs. */
VECTOR_CLONES
static void turn(size_t rows, size_t n, const uint32_t *piece, size_t step, uint32_t *to)
{
    size_t whole_rows = rows / 8 * 8, whole_n = n / 8 * 8;
    for (size_t j = 0; j < whole_n; j += 8)
        for (size_t i = 0; i < whole_rows; i += 8)
            transpose_8x8(piece + i * PIECE_COLS + j, PIECE_COLS, to + j * step + i,
                          step);
    for (size_t i = 0; i < rows; i++)
        for (size_t j = i < whole_rows ? whole_n : 0; j < n; j++)
            to[j * step + i] = piece[i * PIECE_COLS + j];
}

/* pair_rows, to[j * step + p]; n <= PIECE_COLS. */
static void pair_rows_turned(size_t rows, size_t n, const float *x, size_t ldx,
                             size_t step, uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    for (size_t r = 0; r < rows; r += 2 * PIECE_ROWS) {
        size_t part = rows - r < 2 * PIECE_ROWS ? rows - r : 2 * PIECE_ROWS;
        pair_rows(part, n, x + r * ldx, ldx, PIECE_COLS, BF16_PANEL, piece);
        turn((part + 1) / 2, n, piece, step, to + r / 2);
    }
}

/* pair_columns, to[p * step + r]; rows <= PIECE_ROWS. */
static void pair_columns_turned(size_t rows, size_t n, const float *x, size_t ldx,
                                size_t step, uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    for (size_t j = 0; j < n; j += 2 * PIECE_COLS) {
        size_t part = n - j < 2 * PIECE_COLS ? n - j : 2 * PIECE_COLS;
        pair_columns(rows, part, x + j, ldx, PIECE_COLS, piece);
        turn(rows, (part + 1) / 2, piece, step, to + j / 2 * step);
    }
}

size_t bf16_packed(size_t k, size_t n)
{
    return round_up(k, BF16_DEPTH) / 2 * round_up(n, BF16_MAX_COLS);
}

void bf16_pack(bool trans, size_t k, size_t n, const float *b, size_t ldb,
               uint32_t *packed)
{
    size_t pairs = round_up(k, BF16_DEPTH) / 2, all = round_up(n, BF16_MAX_COLS);
    for (size_t j = 0; j < all; j += BF16_PANEL) {
        uint32_t *panel = packed + j * pairs;
        size_t cols = j >= n               ? 0
                      : n - j < BF16_PANEL ? n - j
                                           : BF16_PANEL,
               filled = (k + 1) / 2;
        if (cols < BF16_PANEL) filled = 0;
        memset(panel + filled * BF16_PANEL, 0,
               (pairs - filled) * BF16_PANEL * sizeof *packed);
        if (trans && cols > 0)
            pair_columns_turned(cols, k, b + j * ldb, ldb, BF16_PANEL, panel);
    }
    if (!trans) pair_rows(k, n, b, ldb, BF16_PANEL, pairs * BF16_PANEL, packed);
}

/* Rows [i, i + m) and columns [p, p + k) of a[m, k], as rows of `pairs` pairs. */
static void pack_a(bool trans, size_t m, size_t k, const float *a, size_t lda,
                   size_t pairs, size_t all_rows, uint32_t *to)
{
    if (2 * pairs != k)
        for (size_t i = 0; i < m; i++)
            memset(to + i * pairs + k / 2, 0, (pairs - k / 2) * sizeof *to);
    memset(to + m * pairs, 0, (all_rows - m) * pairs * sizeof *to);
    if (trans)
        pair_rows_turned(k, m, a, lda, pairs, to);
    else
        pair_columns(m, k, a, lda, pairs, to);
}

/* ---- products ---- */

/* A block at the edge of c: by way of a whole one. */
static void edge_block(const struct bf16_kernels *kernels, size_t rows, size_t cols,
                       size_t pairs, const uint32_t *a, const uint32_t *b, size_t ldb,
                       float *c, size_t ldc)
{
    float whole[BF16_MAX_ROWS * BF16_MAX_COLS] = {0};
    for (size_t i = 0; i < rows; i++)
        memcpy(whole + i * kernels->cols, c + i * ldc, cols * sizeof *c);
    kernels->block(pairs, a, pairs, b, ldb, whole, kernels->cols);
    for (size_t i = 0; i < rows; i++)
        memcpy(c + i * ldc, whole + i * kernels->cols, cols * sizeof *c);
}

/* c[m, n] += a b of packed operands; ldb: pairs from panel to panel. */
static void blocks(const struct bf16_kernels *kernels, size_t m, size_t n, size_t pairs,
                   const uint32_t *a, const uint32_t *b, size_t ldb, float *c, size_t ldc)
{
    for (size_t j = 0; j < n; j += kernels->cols) {
        const uint32_t *panel = b + j / BF16_PANEL * ldb;
        size_t cols = n - j < kernels->cols ? n - j : kernels->cols;
        for (size_t i = 0; i < m; i += kernels->rows) {
            size_t rows = m - i < kernels->rows ? m - i : kernels->rows;
            if (rows == kernels->rows && cols == kernels->cols)
                kernels->block(pairs, a + i * pairs, pairs, panel, ldb, c + i * ldc + j,
                               ldc);
            else
                edge_block(kernels, rows, cols, pairs, a + i * pairs, panel, ldb,
                           c + i * ldc + j, ldc);
        }
    }
}

/* Rows of g from i on, ROWS at most. */
static struct gemm rows_from(const struct gemm *g, size_t i)
{
    struct gemm part = *g;
    part.m = g->m - i < ROWS ? g->m - i : ROWS;
    part.a.v += g->a.trans ? i : i * g->a.ld;
    part.c += i * g->ldc;
    if (g->start != NULL) part.start += i * g->ld_start;
    if (g->mask != NULL) part.mask += i * g->ldc;
    return part;
}

static void run_rows(const struct bf16_kernels *kernels, const struct gemm *g,
                     const uint32_t *packed)
{
    _Alignas(64) uint32_t rows[ROWS * PAIRS];
    size_t all_pairs = round_up(g->k, BF16_DEPTH) / 2;
    for (size_t i = 0; i < g->m && g->start == NULL; i++)
        memset(g->c + i * g->ldc, 0, g->n * sizeof *g->c);
    gemm_begin(g);
    for (size_t p = 0; p < all_pairs; p += PAIRS) {
        size_t pairs = all_pairs - p < PAIRS ? all_pairs - p : PAIRS;
        size_t depth = g->k - 2 * p < 2 * pairs ? g->k - 2 * p : 2 * pairs;
        const float *from = g->a.v + 2 * p * (g->a.trans ? g->a.ld : 1);
        pack_a(g->a.trans, g->m, depth, from, g->a.ld, pairs,
               round_up(g->m, kernels->rows), rows);
        blocks(kernels, g->m, g->n, pairs, rows, packed + p * BF16_PANEL,
               all_pairs * BF16_PANEL, g->c, g->ldc);
    }
    gemm_end(g);
}

void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g,
              const uint32_t *packed)
{
    if (g->m == 0 || g->n == 0) return;
    if (kernels->begin) kernels->begin();
    for (size_t i = 0; i < g->m; i += ROWS) {
        struct gemm part = rows_from(g, i);
        run_rows(kernels, &part, packed);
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
    bf16_run(kernels, &g, packed);
}
_Static_assert(ROWS % BF16_MAX_ROWS == 0, "whole blocks of packed rows");

/* ---- the choice ---- */

bool bf16_kernels_right(const struct bf16_kernels *kernels)
{
    enum { M = 37, N = 35, K = 70 };
    float a[M * K], b[K * N], c[M * N];
    uint32_t packed[(K + BF16_DEPTH) / 2 * 2 * BF16_MAX_COLS];
    assert(bf16_packed(K, N) <= sizeof packed / sizeof *packed);
    for (size_t i = 0; i < M * K; i++) a[i] = (float)(i * 37 % 101) / 101 - 0.4f;
    for (size_t i = 0; i < K * N; i++) b[i] = (float)(i * 53 % 97) / 97 - 0.6f;
    bf16_pack(false, K, N, b, N, packed);
    bf16_gemm(kernels, false, M, N, K, a, K, packed, false, c, N);
    bf16_round(M * K, a, a);
    bf16_round(K * N, b, b);
    for (size_t i = 0; i < M; i++)
        for (size_t j = 0; j < N; j++) {
            double sum = 0;
            for (size_t p = 0; p < K; p++)
                sum += (double)a[i * K + p] * (double)b[p * N + j];
            /* K sums of at most K * 0.6 * 0.6, each rounded to a float. */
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
        if (bf16_kernels_right(*kernels)) break;
        wrong = (*kernels)->name;
    }
    if (refused) *refused = wrong;
    return *kernels;
}

const char *bf16_name(const struct bf16_kernels *kernels)
{
    return kernels->name;
}
