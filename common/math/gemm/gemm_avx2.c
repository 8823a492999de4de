/* The f32 kernel for AVX2. It reads a in place, packs only b and writes c once. If a has
 * many zeros, it skips them (gemm_zeros.h).
 *
 * Sums follow the order that OpenBLAS has on Haswell and Zen:
 *   - k and the columns are split into blocks of 320.
 *   - A tile of 6 x 16 outputs has one chain of fused multiply-adds per output. A tile of 8
 *     columns has two chains, over even and over odd k, which are added at the end.
 *   - In each group of 12 rows, the upper 6 begin with a tile of 8 columns. The rows left
 *     after the last group use only such tiles. If 8 rows are left, they use a single
 *     chain in every block of columns but the first. */
#pragma GCC target("avx2,fma")
#include <assert.h>
#include <immintrin.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm_kernel.h"
#include "common/math/gemm/gemm_zeros.h"
#include "common/math/transpose.h"

enum {
    VW = 8,          /* floats of a vector, columns of a strip of b */
    LINE = 16,       /* floats of a cache line */
    GAP = 5 * LINE,  /* between two strips */
    BLOCK = 320,     /* most k, and most columns, of a block */
    ROWS = 6,        /* of a tile */
    MAX_ROWS = 8192, /* of a; BLAS also splits much taller matrices by rows */
    LAST_ROWS = 4,
    GROUP = 2 * ROWS
};

/* ---- packing ---- */

/* Floats from one strip [k, VW] to the next. The gap spreads them over the cache's sets. */
static size_t strip_floats(size_t k)
{
    return k * VW + GAP;
}

static void pack_b(size_t k, size_t n, const float *b, size_t ldb, float *to)
{
    for (size_t p = 0; p < k; p += 4, b += 4 * ldb, to += 4 * VW)
        for (size_t j = 0; j < n / VW; j++)
            for (size_t i = 0; i < 4; i++) {
                PREFETCH(b + (i + 8) * ldb + j * VW);
                _mm256_store_ps(to + j * strip_floats(k) + i * VW,
                                _mm256_loadu_ps(b + i * ldb + j * VW));
            }
}

static void pack_b_transposed(size_t k, size_t n, const float *b, size_t ldb, float *to)
{
    for (size_t j = 0; j < n; j += VW, b += VW * ldb, to += strip_floats(k)) {
        for (size_t p = 0; p < k; p += VW) {
            for (size_t i = 0; i < VW && p % LINE == 0; i++)
                PREFETCH(b + (VW + i) * ldb + p);
            transpose_8x8(b + p, ldb, to + p * VW, VW);
        }
    }
}

/* Copies some rows of a transposed a to to[k, GROUP]. In place they would all map to a few
 * sets of the cache. */
ALWAYS_INLINE void pack_a(const size_t rows, size_t k, const float *a, size_t lda,
                          float *to)
{
    for (size_t p = 0; p < k; p++, a += lda, to += GROUP)
        for (size_t i = 0; i < rows; i += 4) _mm_store_ps(to + i, _mm_loadu_ps(a + i));
}

/* ---- tiles ---- */

struct gemm_tile {
    size_t rows, vectors; /* compile-time constants after inlining */
    size_t i, j;          /* its first output */
    const float *a;       /* a[i + r, p] is at a + r * row_step + p * k_step */
    size_t row_step, k_step;
};

#define EACH_SUM(t)                                                                      \
    _Pragma("GCC unroll 6") for (size_t r = 0; r < (t).rows; r++)                        \
        _Pragma("GCC unroll 2") for (size_t v = 0; v < (t).vectors; v++)

ALWAYS_INLINE void store_tile(const struct gemm *g, const struct gemm_tile t,
                              __m256 s[ROWS][2])
{
    const __m256 zero = _mm256_setzero_ps();
    const size_t ldc = g->ldc, at = t.i * ldc + t.j;
    if (g->start != NULL) {
        const float *start = g->start + t.i * g->ld_start + t.j;
        EACH_SUM(t) s[r][v] += _mm256_loadu_ps(start + r * g->ld_start + v * VW);
    } else {
        EACH_SUM(t) s[r][v] += zero; /* -0 becomes +0, as in a cleared c */
    }
    if (g->bias != NULL) {
        EACH_SUM(t) s[r][v] += _mm256_loadu_ps(g->bias + t.j + v * VW);
    }
    if (g->relu) { /* NaN stays NaN */
        EACH_SUM(t)
        s[r][v] = _mm256_and_ps(s[r][v], _mm256_cmp_ps(s[r][v], zero, _CMP_NLE_UQ));
    }
    if (g->mask != NULL) {
        EACH_SUM(t)
        {
            __m256 mask = _mm256_loadu_ps(g->mask + at + r * ldc + v * VW);
            s[r][v] = _mm256_and_ps(s[r][v], _mm256_cmp_ps(zero, mask, _CMP_LT_OQ));
        }
    }
    float *c = g->c + at;
    EACH_SUM(t) _mm256_storeu_ps(c + r * ldc + v * VW, s[r][v]);
}

/* Each row has up to two accumulators, for two strips or for two chains of one strip.
 * g->b must be packed. */
ALWAYS_INLINE void run_tile(const struct gemm *g, struct gemm_tile t,
                            const size_t vectors, const size_t chains)
{
    const size_t second = vectors == 2 ? g->b.ld : VW;
    const float *a = t.a, *b = g->b.v + t.j / VW * g->b.ld, *end = b + g->k * VW;
    __m256 s[ROWS][2];
    for (size_t r = 0; r < t.rows; r++) {
        s[r][0] = s[r][1] = _mm256_setzero_ps();
        PREFETCH(g->c + (t.i + r) * g->ldc + t.j + vectors * VW - 1);
    }
#pragma GCC unroll 2
    for (; b != end; a += chains * t.k_step, b += chains * VW) {
        __m256 y0 = _mm256_load_ps(b), y1 = _mm256_load_ps(b + second);
#pragma GCC unroll 6
        for (size_t r = 0; r < t.rows; r++) {
            const float *x = a + r * t.row_step;
            s[r][0] = _mm256_fmadd_ps(_mm256_set1_ps(x[0]), y0, s[r][0]);
            if (vectors * chains == 1) continue;
            s[r][1] =
                _mm256_fmadd_ps(_mm256_set1_ps(x[(chains - 1) * t.k_step]), y1, s[r][1]);
        }
    }
    for (size_t r = 0; r < t.rows && chains == 2; r++) s[r][0] += s[r][1];
    t.vectors = vectors;
    store_tile(g, t, s);
}

/* Runs all tiles of t's rows. Each prefetches a few of the lines of a transposed a that are
 * packed next. */
ALWAYS_INLINE void run_rows(const struct gemm *g, struct gemm_tile t)
{
    size_t p = t.i % GROUP == 0 ? 0 : g->k / 2, end = p + g->k / 2;
    for (t.j = 0; t.j < g->n;) {
        for (size_t i = 0; t.k_step != 1 && i < 8 && p < end; i++, p++)
            PREFETCH(g->a.v + p * g->a.ld + (t.i / GROUP + 2) * GROUP - 1);
        if ((t.j == 0 && t.i % GROUP == 0) || t.j + VW == g->n) {
            run_tile(g, t, 1, 2);
            t.j += VW;
        } else {
            run_tile(g, t, 2, 1);
            t.j += 2 * VW;
        }
    }
}

ALWAYS_INLINE void run_last_rows(const struct gemm *g, struct gemm_tile t,
                                 bool first_columns)
{
    if (first_columns || g->m % GROUP == LAST_ROWS) {
        for (; t.j < g->n; t.j += VW) run_tile(g, t, 1, 2);
    } else {
        for (; t.j + VW < g->n; t.j += 2 * VW) run_tile(g, t, 2, 1);
        if (t.j < g->n) run_tile(g, t, 1, 1);
    }
}

/* ---- tiles without the zeros of a ---- */

_Static_assert(ZEROS_ROWS % GROUP == 0 && (int)ZEROS_K == BLOCK,
               "gemm_zeros holds whole groups of one block");

/* Stores the single-chain sums in z, which start at output (i, j). Tiles that need two
 * chains are computed again instead. */
static void store_sums(const struct gemm *g, const struct gemm_zeros *z, size_t i,
                       size_t j)
{
    for (size_t row = 0; row < z->rows; row += ROWS)
        for (size_t col = 0; col < ZEROS_COLUMNS; col += VW) {
            const struct gemm_tile t = {ROWS,   1, i + row, j + col, z->a + row * z->lda,
                                        z->lda, 1};
            if (row % GROUP == 0 && (t.j == 0 || t.j + VW == g->n)) {
                run_tile(g, t, 1, 2);
                continue;
            }
            __m256 s[ROWS][2];
            EACH_SUM(t) s[r][v] = _mm256_load_ps(&z->sums[row + r][col]);
            store_tile(g, t, s);
        }
}

/* Computes all full groups of rows, and returns the number of rows done. */
static size_t run_without_zeros(const struct gemm *g)
{
    struct gemm_zeros z;
    const size_t whole = g->m / GROUP * GROUP;
    for (size_t i = 0; i < whole; i += ZEROS_ROWS) {
        gemm_zeros_find(g, i, whole - i < ZEROS_ROWS ? whole - i : ZEROS_ROWS, &z);
        for (size_t j = 0; j < g->n; j += ZEROS_COLUMNS) {
            gemm_zeros_sum(&z, g->b.v + j / VW * g->b.ld, g->b.ld);
            store_sums(g, &z, i, j);
        }
    }
    return whole;
}

/* ---- blocks, from row `first` on ---- */

static void run_block(const struct gemm *g, size_t first, bool first_columns)
{
    const size_t lda = g->a.ld, whole = g->m / GROUP * GROUP;
    for (size_t i = first; i < whole; i += ROWS)
        run_rows(g, (struct gemm_tile){ROWS, 0, i, 0, g->a.v + i * lda, lda, 1});
    for (size_t i = whole; i < g->m; i += LAST_ROWS)
        run_last_rows(g, (struct gemm_tile){LAST_ROWS, 0, i, 0, g->a.v + i * lda, lda, 1},
                      first_columns);
}

static void run_block_transposed(const struct gemm *g, size_t first, bool first_columns)
{
    _Alignas(64) float a[BLOCK * GROUP];
    const size_t whole = g->m / GROUP * GROUP;
    for (size_t i = first; i < whole; i += ROWS) {
        if (i % GROUP == 0) pack_a(GROUP, g->k, g->a.v + i, g->a.ld, a);
        run_rows(g, (struct gemm_tile){ROWS, 0, i, 0, a + i % GROUP, 1, GROUP});
    }
    for (size_t i = whole; i < g->m; i += LAST_ROWS) {
        pack_a(LAST_ROWS, g->k, g->a.v + i, g->a.ld, a);
        run_last_rows(g, (struct gemm_tile){LAST_ROWS, 0, i, 0, a, 1, GROUP},
                      first_columns);
    }
}

static size_t block_size(size_t left)
{
    return gemm_block_size(left, BLOCK, VW);
}

static void run_blocks(const struct gemm *g, float *packed)
{
    for (size_t j = 0; j < g->n; j += block_size(g->n - j))
        for (size_t p = 0; p < g->k; p += block_size(g->k - p)) {
            struct gemm part =
                gemm_block(g, p, block_size(g->k - p), j, block_size(g->n - j));
            if (g->cache == NULL || !g->cache->filled)
                (g->b.trans ? pack_b_transposed : pack_b)(part.k, part.n, part.b.v,
                                                          part.b.ld, packed);
            part.b = (struct gemm_operand){packed, strip_floats(part.k), false};
            size_t done = gemm_zeros_worthwhile(&part) ? run_without_zeros(&part) : 0;
            (g->a.trans ? run_block_transposed : run_block)(&part, done, j == 0);
            if (g->cache != NULL) packed += part.n / VW * part.b.ld;
        }
    if (g->cache != NULL) g->cache->filled = true;
}

static size_t packed_floats(size_t k, size_t n)
{
    size_t floats = 0;
    for (; k > 0; k -= block_size(k)) floats += n / VW * strip_floats(block_size(k));
    return floats;
}

/* Small products get a small stack frame, because a hardened build touches every page of
 * a frame in each call. */
enum { SMALL_FLOATS = 12 * 1024, LARGE_FLOATS = BLOCK / VW * (BLOCK * VW + GAP) };

static void run_small(const struct gemm *g)
{
    _Alignas(64) float packed[SMALL_FLOATS];
    run_blocks(g, packed);
}

static void run_large(const struct gemm *g)
{
    _Alignas(64) float packed[LARGE_FLOATS];
    run_blocks(g, packed);
}

static void run(const struct gemm *g)
{
    assert(g->m % LAST_ROWS == 0 && g->n % VW == 0 && g->k % VW == 0);
    if (g->cache != NULL)
        run_blocks(g, g->cache->packed);
    else
        (g->n / VW * strip_floats(g->k) <= SMALL_FLOATS ? run_small : run_large)(g);
}

/* The shape must be whole tiles. BLAS sums a matrix of just 8 columns in another order. */
static bool supports(const struct gemm *g)
{
    return g->m % LAST_ROWS == 0 && g->n % VW == 0 && g->k % VW == 0 && g->k > 0 &&
           g->m > 0 && g->n > VW && g->m <= MAX_ROWS;
}

const struct gemm_kernel gemm_haswell = {"avx2", supports, packed_floats, run};
