/* Body of the vector kernels. The including file defines
 *   VW              floats per vector
 *   V               vector type
 *   LOAD STORE ZERO BROADCAST FMA ADD MUL
 *   STRIP_ROWS, STRIP_VECTORS   the largest tile of a product whose sums fit the registers
 *   KERNELS, NAME   the table's identifier and name
 * Every sum is one chain in a fixed order, so the bits depend on none of these. */
#include "common/base/compiler.h"
#include "common/math/transpose.h"
#include "model/layer1/layer1_kernels.h"

enum {
    MAX_VECTORS = KERNEL_COLS / VW,
    MAX_ROWS = 8, /* of a tile */
    LINE = 16,    /* floats of a cache line; columns are a multiple of it */
    AHEAD = 6,    /* rows of y between a prefetch and its use */
};

#define UNROLLED(i, n) _Pragma("GCC unroll 8") for (size_t i = 0; i < (n); i++)

/* Calls f(vectors, ...) with the vectors of a block as a constant. */
#define WITH_VECTORS(cols, f, ...)                                                       \
    ((cols) == 64   ? f(64 / VW, __VA_ARGS__)                                            \
     : (cols) == 32 ? f(32 / VW, __VA_ARGS__)                                            \
                    : f(16 / VW, __VA_ARGS__))

/* ---- small products ---- */

/* c[m, n] = a[m, k] b[k, n]; a[i, p] is at a + i * row_step + p * k_step. */
struct small {
    size_t m, n, k;
    const float *a, *b;
    float *c;
    size_t row_step, k_step, ldb, ldc;
    bool go_on; /* chains start from c, not from 0 */
};

/* The first `rows` rows of t, tile by tile, accumulators in registers. */
ALWAYS_INLINE void small_rows(const size_t rows, const size_t vectors, struct small t)
{
    for (size_t at = 0; at < t.n; at += vectors * VW) {
        const float *a = t.a, *b = t.b + at;
        float *c = t.c + at;
        V acc[MAX_ROWS][STRIP_VECTORS];
        UNROLLED(i, rows) UNROLLED(j, vectors) acc[i][j] = ZERO();
        UNROLLED(i, rows) PREFETCH(c + (t.go_on ? rows + i : i) * t.ldc);
        if (t.go_on) {
            UNROLLED(i, rows) UNROLLED(j, vectors) acc[i][j] = LOAD(c + i * t.ldc + j * VW);
        }
#pragma GCC unroll 2
        for (size_t p = 0; p < t.k; p++, a += t.k_step, b += t.ldb) {
            V y[STRIP_VECTORS];
            UNROLLED(j, vectors) y[j] = LOAD(b + j * VW);
            UNROLLED(i, rows) {
                V x = BROADCAST(a[i * t.row_step]);
                UNROLLED(j, vectors) acc[i][j] = FMA(x, y[j], acc[i][j]);
            }
        }
        UNROLLED(i, rows) UNROLLED(j, vectors) STORE(c + i * t.ldc + j * VW, acc[i][j]);
    }
}

/* The last two tiles share what is left: a very low one would wait for its own sums. */
ALWAYS_INLINE void small_tiles(const size_t most, const size_t vectors, struct small t)
{
    while (t.m > 0) {
        size_t rows = t.m >= 2 * most ? most : t.m > most ? (t.m + 1) / 2 : t.m;
#define CASE(n) case n: if (n <= most) small_rows(n, vectors, t); break
        switch (rows) {
            CASE(1); CASE(2); CASE(3); CASE(4); CASE(5); CASE(6); CASE(7); CASE(8);
        }
#undef CASE
        t.m -= rows;
        t.a += rows * t.row_step;
        t.c += rows * t.ldc;
    }
}

ALWAYS_INLINE void small_product(struct small t)
{
    if (STRIP_VECTORS * VW == LINE || t.n % (STRIP_VECTORS * VW) == 0)
        small_tiles(STRIP_ROWS, STRIP_VECTORS, t);
    else
        small_tiles(MAX_ROWS, 1, t);
}

/* ---- forward ---- */

ALWAYS_INLINE void product_of(const size_t ld, const size_t cols, const struct kernel_rows *r,
                              const float *W, size_t ldw, float *p)
{
    small_product((struct small){.m = r->n, .n = cols, .k = r->dim,
                                 .a = r->e, .row_step = ld, .k_step = 1,
                                 .b = W, .ldb = ldw, .c = p, .ldc = cols});
}

/* Here and backward, the usual strides as constants save a third of the instructions. */
static void product(const struct kernel_rows *r, const float *W, size_t ldw, size_t cols, float *p)
{
    if (r->ld == LINE && cols == KERNEL_COLS)
        product_of(LINE, KERNEL_COLS, r, W, ldw, p);
    else
        product_of(r->ld, cols, r, W, ldw, p);
}

ALWAYS_INLINE void gather_block(const size_t vectors, struct kernel_index index, const float *p,
                                struct kernel_sums y)
{
    for (size_t s = 0; s < index.B; s++, y.from += y.ld_from, y.to += y.ld_to) {
        V acc[MAX_VECTORS];
        UNROLLED(j, vectors * VW / LINE) {
            PREFETCH(y.from + AHEAD * y.ld_from + j * LINE);
            PREFETCH(y.to + AHEAD * y.ld_to + j * LINE);
        }
        UNROLLED(j, vectors) acc[j] = LOAD(y.from + j * VW);
#pragma GCC unroll 2
        for (size_t f = 0; f < index.F; f++) {
            const float *from = p + (size_t)index.row[s * index.ld + f] * vectors * VW;
            UNROLLED(j, vectors) acc[j] = ADD(acc[j], LOAD(from + j * VW));
        }
        UNROLLED(j, vectors) STORE(y.to + j * VW, acc[j]);
    }
}

static void gather(struct kernel_index index, const float *p, size_t cols, struct kernel_sums y)
{
    WITH_VECTORS(cols, gather_block, index, p, y);
}

ALWAYS_INLINE void gather_multi_block(const size_t vectors, size_t B, const uint32_t *off,
                                      const uint32_t *idx, const float *factor, const float *scale,
                                      const float *p, float *y, size_t ldy)
{
    for (size_t s = 0; s < B; s++, y += ldy) {
        if (off[s] == off[s + 1]) continue;
        V acc[MAX_VECTORS], times = BROADCAST(scale ? scale[s] : 1.0f);
        UNROLLED(j, vectors) acc[j] = ZERO();
        for (uint32_t o = off[s]; o < off[s + 1]; o++) {
            const float *from = p + (size_t)idx[o] * vectors * VW;
            if (factor) {
                V weight = BROADCAST(factor[o]);
                UNROLLED(j, vectors) acc[j] = FMA(weight, LOAD(from + j * VW), acc[j]);
            } else {
                UNROLLED(j, vectors) acc[j] = ADD(acc[j], LOAD(from + j * VW));
            }
        }
        UNROLLED(j, vectors) STORE(y + j * VW, ADD(LOAD(y + j * VW), MUL(times, acc[j])));
    }
}

static void gather_multi(size_t B, const uint32_t *off, const uint32_t *idx, const float *factor,
                         const float *scale, const float *p, size_t cols, float *y, size_t ldy)
{
    WITH_VECTORS(cols, gather_multi_block, B, off, idx, factor, scale, p, y, ldy);
}

/* ---- backward ---- */

/* A block of W and of dW that is fetched while rows are summed, a cache line of each for every
 * PACE of them. All at once, the processor would stand still until they have come. */
enum { PACE = 4, BLOCK_LINES = KERNEL_COLS / LINE };
struct ahead {
    const float *W, *dW;
    size_t rows, ld;
};

ALWAYS_INLINE void fetch_line(struct ahead ahead, size_t line)
{
    size_t at = line / BLOCK_LINES * ahead.ld + line % BLOCK_LINES * LINE;
    if (line >= ahead.rows * BLOCK_LINES) return;
    PREFETCH_FAR(ahead.W + at);
    PREFETCH_FAR(ahead.dW + at);
}

ALWAYS_INLINE void add_occurrence(const size_t vectors, const bool weighted,
                                  const struct kernel_rows r, size_t o, const float *dy, V *acc)
{
    const float *from = dy + (size_t)r.t_row[o] * vectors * VW;
    if (weighted) {
        V factor = BROADCAST(r.factor ? r.factor[o] : r.scale[r.t_row[o]]);
        UNROLLED(j, vectors) acc[j] = FMA(factor, LOAD(from + j * VW), acc[j]);
    } else {
        UNROLLED(j, vectors) acc[j] = ADD(acc[j], LOAD(from + j * VW));
    }
}

/* s[n, KERNEL_COLS] = S of the distinct rows from `first` on. */
ALWAYS_INLINE void sum_rows(const size_t vectors, const bool weighted, const struct kernel_rows r,
                            size_t first, size_t n, const float *dy, float *s, struct ahead ahead)
{
    size_t o = n > 0 ? r.t_off[first] : 0, line = o / PACE;
    for (size_t u = first; u < first + n; u++, s += KERNEL_COLS) {
        V acc[MAX_VECTORS];
        UNROLLED(j, vectors) acc[j] = ZERO();
        for (; o + PACE <= r.t_off[u + 1]; o += PACE) {
            fetch_line(ahead, line++);
            UNROLLED(i, PACE) add_occurrence(vectors, weighted, r, o + i, dy, acc);
        }
        for (; o < r.t_off[u + 1]; o++) add_occurrence(vectors, weighted, r, o, dy, acc);
        UNROLLED(j, vectors) STORE(s + j * VW, acc[j]);
    }
    while (line < o / PACE) fetch_line(ahead, line++);
}

static void sum_block(const struct kernel_rows *r, size_t first, size_t n, const float *dy, size_t cols,
                      float *s, struct ahead ahead)
{
    if (r->factor || r->scale)
        WITH_VECTORS(cols, sum_rows, true, *r, first, n, dy, s, ahead);
    else
        WITH_VECTORS(cols, sum_rows, false, *r, first, n, dy, s, ahead);
}

static void sum(const struct kernel_rows *r, size_t first, size_t n, const float *dy, size_t cols,
                float *s)
{
    sum_block(r, first, n, dy, cols, s, (struct ahead){0});
}

/* wt[cols, ld] = the block's columns of W[dim, ldw], transposed; zeros from dim on. */
ALWAYS_INLINE void transpose_block(const size_t ld, const struct kernel_rows *r, const float *W,
                                   size_t ldw, size_t cols, float *wt)
{
    size_t d = 0;
    for (; d + 8 <= r->dim; d += 8)
        for (size_t c = 0; c < cols; c += 8) transpose_8x8(W + d * ldw + c, ldw, wt + c * ld + d, ld);
    for (; d < ld; d++)
        for (size_t c = 0; c < cols; c++) wt[c * ld + d] = d < r->dim ? W[d * ldw + c] : 0;
}

ALWAYS_INLINE void backward_of(const size_t ld, const size_t cols, const struct kernel_rows *r,
                               const float *dy, const float *W, size_t ldw, float *dW, size_t lddw)
{
    float *s = r->space, *wt = s + KERNEL_SUMMED * KERNEL_COLS;
    transpose_block(ld, r, W, ldw, cols, wt);
    /* The next feature mostly follows this one, and is as wide. */
    const struct ahead next = {W + r->dim * ldw, dW + r->dim * lddw, r->dim, ldw};
    size_t u = 0;
    do { /* also once without rows, which clears dW */
        size_t n = r->n - u < KERNEL_SUMMED ? r->n - u : KERNEL_SUMMED;
        sum_block(r, u, n, dy, cols, s, next);
        small_product((struct small){.m = r->dim, .n = cols, .k = n,
                                     .a = r->e + u * ld, .row_step = 1, .k_step = ld,
                                     .b = s, .ldb = KERNEL_COLS,
                                     .c = dW, .ldc = lddw, .go_on = u > 0});
        small_product((struct small){.m = n, .n = ld, .k = cols,
                                     .a = s, .row_step = KERNEL_COLS, .k_step = 1,
                                     .b = wt, .ldb = ld,
                                     .c = r->de + u * ld, .ldc = ld, .go_on = true});
        u += n;
    } while (u < r->n);
}

static void backward(const struct kernel_rows *r, const float *dy, const float *W, size_t ldw,
                     size_t cols, float *dW, size_t lddw)
{
    if (r->ld == LINE && cols == KERNEL_COLS)
        backward_of(LINE, KERNEL_COLS, r, dy, W, ldw, dW, lddw);
    else
        backward_of(r->ld, cols, r, dy, W, ldw, dW, lddw);
}

const struct layer1_kernels KERNELS = {NAME, LINE, product, gather, gather_multi, sum, backward};
