/* The f32 kernel for AVX-512. It reads a in place, packs only b and writes c once. As in OpenBLAS,
 * an output is one chain of fused multiply-adds for each block of k.
 *
 * The layers of a deep model do not fit in the L2 cache, and the L3 cache of these
 * processors is slow. So every tile prefetches some data for later tiles. */
#pragma GCC target("avx512f")
#include <assert.h>
#include <immintrin.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm_kernel.h"
#include "common/math/transpose.h"

enum {
    VW = 16,     /* floats of a vector, and of a cache line */
    ROWS = 6,    /* of a tile */
    VECTORS = 4, /* of a tile */
    PANEL = VECTORS * VW,
    SKYLAKE_K = 448, /* of a block */
    COOPER_LAKE_K = 320
};

#define UNROLLED(i, n) _Pragma("GCC unroll 8") for (size_t i = 0; i < (n); i++)
#define EACH_SUM UNROLLED(r, rows) UNROLLED(v, vectors)

/* ---- prefetching ---- */

/* The rows of a matrix that are still to be prefetched. The first starts at `column`. */
struct region {
    const float *row;
    size_t ld, rows, columns, column;
};

/* A list of cache lines. A tile prefetches one of them per step of k. */
struct fetches {
    size_t n, capacity;
    const float *at[SKYLAKE_K];
};

/* Moves up to `most` spans of PANEL floats from the region to the list. */
ALWAYS_INLINE void fetch(struct fetches *f, struct region *r, size_t most)
{
    for (; most > 0 && r->rows > 0 && f->n + VECTORS <= f->capacity; most--) {
        UNROLLED(v, VECTORS) f->at[f->n + v] = r->row + r->column + v * VW;
        f->n += VECTORS;
        r->column += PANEL;
        if (r->column < r->columns) continue;
        r->column = 0;
        r->row += r->ld;
        r->rows--;
    }
}

/* ---- tiles ---- */

ALWAYS_INLINE void store_tile(const size_t rows, const size_t vectors,
                              const struct gemm *g, size_t i, __m512 s[ROWS][VECTORS])
{
    const __m512 zero = _mm512_setzero_ps();
    const size_t ldc = g->ldc;
    if (g->start != NULL) {
        EACH_SUM s[r][v] += _mm512_loadu_ps(g->start + (i + r) * g->ld_start + v * VW);
    } else {
        EACH_SUM s[r][v] += zero; /* -0 becomes +0, as in a cleared c */
    }
    if (g->bias != NULL) {
        EACH_SUM s[r][v] += _mm512_loadu_ps(g->bias + v * VW);
    }
    if (g->relu) { /* NaN stays NaN */
        EACH_SUM s[r][v] =
            _mm512_maskz_mov_ps(_mm512_cmp_ps_mask(s[r][v], zero, _CMP_NLE_UQ), s[r][v]);
    }
    if (g->mask != NULL) {
        EACH_SUM
        {
            __m512 mask = _mm512_loadu_ps(g->mask + (i + r) * ldc + v * VW);
            s[r][v] =
                _mm512_maskz_mov_ps(_mm512_cmp_ps_mask(zero, mask, _CMP_LT_OQ), s[r][v]);
        }
    }
    float *c = g->c + i * ldc;
    EACH_SUM _mm512_storeu_ps(c + r * ldc + v * VW, s[r][v]);
}

ALWAYS_INLINE void add_term(const size_t rows, const size_t vectors,
                            struct gemm_operand *a, const float **b,
                            __m512 s[ROWS][VECTORS])
{
    __m512 y[VECTORS];
    UNROLLED(v, vectors) y[v] = _mm512_load_ps(*b + v * VW);
    if (a->trans) PREFETCH(a->v + 8 * a->ld + rows - 1);
    EACH_SUM s[r][v] =
        _mm512_fmadd_ps(_mm512_set1_ps(a->v[a->trans ? r : r * a->ld]), y[v], s[r][v]);
    a->v += a->trans ? a->ld : 1;
    *b += vectors * VW;
}

/* Computes rows [i, i + rows) of a panel. */
ALWAYS_INLINE void run_tile(const size_t rows, const size_t vectors, const bool trans,
                            const struct gemm *g, size_t i, const struct fetches *f)
{
    struct gemm_operand a = {g->a.v + (trans ? i : i * g->a.ld), g->a.ld, trans};
    const float *b = g->b.v, *end = b + g->k * vectors * VW;
    __m512 s[ROWS][VECTORS];
    EACH_SUM s[r][v] = _mm512_setzero_ps();
#pragma GCC unroll 2
    for (size_t p = 0; p < f->n; p++) {
        PREFETCH_FAR(f->at[p]);
        add_term(rows, vectors, &a, &b, s);
    }
#pragma GCC unroll 2
    while (b != end) add_term(rows, vectors, &a, &b, s);
    store_tile(rows, vectors, g, i, s);
}

/* Runs one tile and returns its number of rows. Eight rows are split 4 + 4, not 6 + 2,
 * because a tile of two rows would stall on the latency of its own sums. */
ALWAYS_INLINE size_t run_rows(const size_t vectors, const bool trans,
                              const struct gemm *g, size_t i, const struct fetches *f)
{
    size_t left = g->m - i, rows = left >= ROWS && left != 8 ? ROWS : left >= 4 ? 4 : 1;
    if (rows == ROWS) run_tile(ROWS, vectors, trans, g, i, f);
    if (rows == 4) run_tile(4, vectors, trans, g, i, f);
    if (rows == 1) run_tile(1, vectors, trans, g, i, f);
    return rows;
}

/* ---- panels: 64, 32 or 16 columns of a block of k ---- */

static size_t panel_columns(size_t left)
{
    return left >= PANEL ? PANEL : left >= 2 * VW ? 2 * VW : left;
}

/* `first` says that a has not been read yet, so it is prefetched too. */
static void run_panel(const struct gemm *g, bool first, struct region next_b)
{
    const size_t share = g->k * ROWS / g->m + 1, lda = g->a.ld;
    struct region a = {g->a.v + ROWS * lda, lda, first && g->m > ROWS ? g->m - ROWS : 0,
                       g->k, 0},
                  c = {g->c, g->ldc, g->m, g->n, 0},
                  mask = {g->mask, g->ldc, g->mask != NULL ? g->m : 0, g->n, 0};
    struct fetches f;
    f.capacity = g->k;
    for (size_t i = 0; i < g->m;) {
        size_t ahead = (i / PANEL + 1) * PANEL;
        if (g->a.trans && i % PANEL < ROWS)
            a = (struct region){g->a.v + ahead, lda, first && ahead < g->m ? g->k : 0,
                                PANEL, 0};
        f.n = 0;
        fetch(&f, &c, i == 0 ? 2 * ROWS : ROWS);
        fetch(&f, &mask, ROWS);
        fetch(&f, &a, ROWS * ((g->k + PANEL - 1) / PANEL) + 1);
        fetch(&f, &next_b, share);
#define RUN(vectors)                                                                     \
    (g->a.trans ? run_rows(vectors, true, g, i, &f) : run_rows(vectors, false, g, i, &f))
        i += g->n == PANEL ? RUN(VECTORS) : g->n == VW ? RUN(1) : RUN(2);
#undef RUN
    }
}

/* Copies b to the contiguous to[k, n]. */
static void pack(const struct gemm *g, float *to)
{
    const size_t k = g->k, n = g->n, ld = g->b.ld;
    const float *b = g->b.v;
    if (!g->b.trans) {
        for (size_t p = 0; p < k; p++)
            for (size_t j = 0; j < n; j += VW)
                _mm512_store_ps(to + p * n + j, _mm512_loadu_ps(b + p * ld + j));
        return;
    }
    for (size_t p = 0; p + 8 <= k; p += 8)
        for (size_t j = 0; j < n; j += 8)
            transpose_8x8(b + j * ld + p, ld, to + p * n + j, n);
    for (size_t p = k / 8 * 8; p < k; p++)
        for (size_t j = 0; j < n; j++) to[p * n + j] = b[j * ld + p];
}

/* Returns the memory that holds the n columns of b after this panel. */
static struct region after(const struct gemm *panel, const float *packed, size_t n)
{
    const struct gemm_operand b = panel->b;
    if (panel->cache != NULL && panel->cache->filled)
        return (struct region){packed + panel->k * panel->n, 0, n > 0, panel->k * n, 0};
    if (b.trans) return (struct region){b.v + panel->n * b.ld, b.ld, n, panel->k, 0};
    return (struct region){b.v + panel->n, b.ld, n > 0 ? panel->k : 0, n, 0};
}

static void run(const struct gemm *g, size_t block)
{
    _Alignas(64) float space[SKYLAKE_K * PANEL];
    assert(block <= SKYLAKE_K && g->m > 0 && g->n % VW == 0);
    for (size_t p = 0, k; p < g->k; p += k) {
        k = gemm_block_size(g->k - p, block, VW);
        for (size_t j = 0, n; j < g->n; j += n) {
            n = panel_columns(g->n - j);
            struct gemm panel = gemm_block(g, p, k, j, n);
            float *packed =
                g->cache != NULL ? g->cache->packed + p * g->n + j * k : space;
            struct region next = after(&panel, packed, panel_columns(g->n - j - n));
            if (g->cache == NULL || !g->cache->filled) pack(&panel, packed);
            panel.b = (struct gemm_operand){packed, n, false};
            run_panel(&panel, j == 0, next);
        }
    }
    if (g->cache != NULL) g->cache->filled = true;
}

/* ---- the kernels ---- */

/* BLAS sums in another order for small products, where it does not split k, and for a
 * tiny c, where it uses dot products. */
static bool supports(const struct gemm *g)
{
    if (g->m == 0 || g->n == 0 || g->k == 0 || g->n % VW != 0) return false;
    bool small = g->m * g->n * g->k <= 1000000;
    return !small || (g->k <= COOPER_LAKE_K && !(g->b.trans && g->m * g->n <= 1200));
}

static size_t packed_floats(size_t k, size_t n)
{
    return k * n;
}

static void run_skylake(const struct gemm *g)
{
    run(g, SKYLAKE_K);
}

static void run_cooper_lake(const struct gemm *g)
{
    run(g, COOPER_LAKE_K);
}

const struct gemm_kernel gemm_skylake = {"avx512", supports, packed_floats, run_skylake};
const struct gemm_kernel gemm_cooper_lake = {"avx512", supports, packed_floats,
                                             run_cooper_lake};
