/* Gradients of dense parameters, divided among threads (sums.h). */
#include "model/layers/sums.h"

#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "data/feature/batch.h"

/* Threads divide a weight gradient dw into stripes of columns, and each stripe into units of GROUP rows. Stripes are
 * wide, because products skip zeros faster then. */
enum { GROUP = GEMM_ROWS, PANEL = GEMM_COLUMNS, STRIPE = 2 * PANEL, LINE = 16 };
/* The estimated cycles to fetch a cache line, for dividing the work among threads: FETCH if memory is read in
 * sequence, and FETCH_STRIDED if each line is in another row of a matrix. */
enum { FETCH = 3, FETCH_STRIDED = 24 };
/* The rows and columns of dy that are packed as bf16 at once. More rows save passes over dw, and more columns save
 * passes over x. */
enum { PACKED_ROWS = 2 * SUMS_ROUND, PACKED_COLUMNS = 2 * SUMS_SCRATCH / PACKED_ROWS };

static size_t pieces(size_t n, size_t size)
{
    return (n + size - 1) / size;
}

void sums_check(struct sums *s, size_t rows, size_t n, const float *sum, size_t ld)
{
    if (n == ld) {
        n *= rows;
        rows = 1;
    }
    for (size_t r = 0; r < rows; r++) s->moderate &= vec_is_moderate(n, sum + r * ld);
}

/* ---- columns ---- */

typedef float v8 LOOSE_VECTOR_OF(32);

ALWAYS_INLINE void add_vectors(const size_t vectors, size_t rows, const float *dy, size_t ldy, float *sum)
{
    v8 s[8];
#pragma GCC unroll 8
    for (size_t j = 0; j < vectors; j++) s[j] = ((v8 *)sum)[j];
    for (size_t r = 0; r < rows; r++, dy += ldy)
#pragma GCC unroll 8
        for (size_t j = 0; j < vectors; j++) s[j] += ((const v8 *)dy)[j];
#pragma GCC unroll 8
    for (size_t j = 0; j < vectors; j++) ((v8 *)sum)[j] = s[j];
}

ALWAYS_INLINE void add_band(size_t rows, size_t n, const float *dy, size_t ldy, float *sum)
{
    size_t j = 0;
    for (; j + 64 <= n; j += 64) add_vectors(8, rows, dy + j, ldy, sum + j);
    for (; j + 32 <= n; j += 32) add_vectors(4, rows, dy + j, ldy, sum + j);
    for (; j + 16 <= n; j += 16) add_vectors(2, rows, dy + j, ldy, sum + j);
    for (; j + 8 <= n; j += 8) add_vectors(1, rows, dy + j, ldy, sum + j);
    for (; j < n; j++) {
        float s = sum[j];
        for (size_t r = 0; r < rows; r++) s += dy[r * ldy + j];
        sum[j] = s;
    }
}

/* Wide rows are added a few at a time, so that memory is read as a few streams, which the processor prefetches by
 * itself. */
VECTOR_CLONES
void sums_add_rows(size_t rows, size_t n, const float *dy, size_t ldy, float *sum)
{
    enum { BAND = 8 };
    const size_t band = n > PANEL ? BAND : rows;
    for (size_t r = 0; r < rows; r += band) add_band(smaller(band, rows - r), n, dy + r * ldy, ldy, sum);
}

static void add_columns(struct sums *s, size_t at, size_t rows, struct range cols, struct sums_rows dy)
{
    size_t n = cols.end - cols.first;
    float *sum = s->grad + at + cols.first;
    if (!s->resume) memset(sum, 0, n * sizeof *sum);
    if (dy.narrow != NULL)
        bf16_sum_rows(rows, n, dy.narrow + cols.first, dy.ld, sum);
    else
        sums_add_rows(rows, n, dy.wide + cols.first, dy.ld, sum);
    if (s->last) sums_check(s, 1, n, sum, n);
}

/* Returns this thread's range of n columns. Threads divide the columns in multiples of PANEL. */
static struct range take_panels(struct sums *s, size_t n, uint64_t cost)
{
    struct range own = share_take(&s->share, pieces(n, PANEL), cost);
    return (struct range){smaller(own.first * PANEL, n), smaller(own.end * PANEL, n)};
}

void sums_columns(struct sums *s, size_t at, size_t rows, size_t n, struct sums_rows dy)
{
    struct range own = take_panels(s, n, rows * FETCH * pieces(smaller(n, PANEL), LINE));
    if (own.first < own.end) add_columns(s, at, rows, own, dy);
}

void sums_levels(struct sums *s, size_t at, size_t ld, size_t n_levels, const uint32_t *level, size_t rows, size_t n,
                 const float *dy, size_t ldy)
{
    float *sum = s->grad + at;
    for (size_t i = 0; i < n_levels; i++) memset(sum + i * ld, 0, n * sizeof *sum);
    for (size_t r = 0; r < rows; r++)
        if (level[r] != ONE_HOT_NONE) vec_add(n, dy + r * ldy, sum + level[r] * ld);
    sums_check(s, n_levels, n, sum, ld);
}

/* ---- products ---- */

struct product_sum {
    const struct matrix *w;
    size_t b, rows;
    struct sums_rows x, dy;
};

/* Runs the matrix product g in bf16, over all examples. Its result is the part of the weight gradient dw = x^T dy
 * that begins at row i and column j. */
static void multiply_bf16(const struct sums *s, const struct product_sum *p, struct gemm g, size_t i, size_t j)
{
    /* The loop runs once even without rows, because that clears dw. */
    for (size_t r = 0; r == 0 || r < p->rows; r += PACKED_ROWS) {
        size_t x = r * p->x.ld + i, dy = r * p->dy.ld + j;
        struct bf16_operands operands = {.b = s->scratch};
        g.k = smaller(p->rows - r, PACKED_ROWS);
        assert(bf16_packed(g.k, g.n) <= SUMS_SCRATCH);
        if (p->dy.narrow != NULL)
            bf16_pack_narrow(g.k, g.n, p->dy.narrow + dy, p->dy.ld, s->scratch);
        else
            bf16_pack(false, g.k, g.n, p->dy.wide + dy, p->dy.ld, s->scratch);
        if (p->x.narrow != NULL)
            operands.a = p->x.narrow + x;
        else
            g.a.v = p->x.wide + x;
        bf16_run(p->w->bf16, &g, operands);
        g.start = g.c;
    }
}

/* For a weight matrix whose rows are scattered among the parameters: copies the rows `in` and columns `out` of its
 * gradient from the scratch w->gradient to their real positions in s->grad. */
static void copy_to_rows(struct sums *s, const struct matrix *w, struct range in, struct range out)
{
    for (size_t i = in.first; i < in.end; i++)
        memcpy(s->grad + w->w + w->rows[i] * w->ldw + out.first, w->gradient + i * w->out + out.first,
               (out.end - out.first) * sizeof *s->grad);
}

static void multiply(struct sums *s, const struct product_sum *p, struct range in, struct range out)
{
    const bool listed = p->w->rows != NULL;
    size_t ld = listed ? p->w->out : p->w->ldw;
    size_t most = p->w->bf16 != NULL ? PACKED_COLUMNS : p->w->out;
    float *gradient = listed ? p->w->gradient : s->grad + p->w->w;
    if (in.first == in.end) return;
    for (size_t j = out.first; j < out.end; j += most) {
        float *dw = gradient + in.first * ld + j;
        struct gemm g = {.m = in.end - in.first,
                         .n = smaller(out.end - j, most),
                         .k = p->rows,
                         .a = {NULL, p->x.ld, true},
                         .c = dw,
                         .ldc = ld,
                         .start = s->resume ? dw : NULL,
                         .ld_start = ld};
        if (p->w->bf16 != NULL) {
            multiply_bf16(s, p, g, in.first, j);
        } else {
            g.a.v = p->x.wide + in.first;
            g.b = (struct gemm_operand){p->dy.wide + j, p->dy.ld, false};
            gemm_run(&g);
        }
        if (s->last) sums_check(s, g.m, g.n, dw, ld);
    }
    if (listed && s->last) copy_to_rows(s, p->w, in, out);
    if (in.first == 0 && p->b != SUMS_NO_BIAS) add_columns(s, p->b, p->rows, out, p->dy);
}

/* Sums the weight gradients of a layer with a single output. Its weights lie side by side, so they are computed as a
 * row. */
static void sum_single_output(struct sums *s, const struct product_sum *p)
{
    size_t lines = pieces(smaller(p->w->in, PANEL), LINE);
    struct range own = take_panels(s, p->w->in, p->rows * FETCH_STRIDED / 2 * lines);
    float *dw = s->grad + p->w->w + own.first;
    size_t n = own.end - own.first;
    if (n > 0) {
        gemm_run(&(struct gemm){.m = 1,
                                .n = n,
                                .k = p->rows,
                                .a = {p->dy.wide, p->dy.ld, true},
                                .b = {p->x.wide + own.first, p->x.ld, false},
                                .c = dw,
                                .ldc = n,
                                .start = s->resume ? dw : NULL});
        if (s->last) sums_check(s, 1, n, dw, n);
    }
    if (p->b != SUMS_NO_BIAS) sums_columns(s, p->b, p->rows, 1, p->dy);
}

static void take_stripes(struct sums *s, const struct product_sum *p, struct share *share)
{
    const struct matrix *w = p->w;
    /* The weight gradient dw is divided into stripes of columns, and this thread gets some rows of each stripe. If
     * it gets the same rows of adjacent stripes, it computes them in a single matrix product. `in` and `out` are the
     * rows and columns gathered for the next product. */
    struct range in = {0, 0}, out = {0, 0};
    for (size_t j = 0, n; j < w->out; j += n) {
        n = w->out - j < STRIPE + PANEL ? w->out - j : STRIPE;
        size_t groups = pieces(w->in, GROUP);
        uint64_t cost = p->rows * (pieces(n, LINE) * w->in * 3 / 4 + groups * FETCH_STRIDED);
        struct range own = share_take(share, groups, cost / groups);
        own = (struct range){smaller(own.first * GROUP, w->in), smaller(own.end * GROUP, w->in)};
        if (own.first != in.first || own.end != in.end) {
            multiply(s, p, in, out);
            in = own;
            out.first = j;
        }
        out.end = j + n;
    }
    multiply(s, p, in, out);
}

/* Computes this thread's part of the weight gradient dw. A product's cost depends on its operands' zeros, and so is
 * unknown. A large one is therefore divided evenly among all threads, not balanced against other work. */
void sums_product(struct sums *s, const struct matrix *w, size_t b, size_t rows, struct sums_rows x,
                  struct sums_rows dy)
{
    const struct product_sum p = {w, b, rows, x, dy};
    if (w->in == 0) { /* a linear block that reads only ids has just its bias */
        if (b != SUMS_NO_BIAS) sums_columns(s, b, rows, w->out, dy);
    } else if (w->bf16 == NULL && w->ldw == 1) {
        sum_single_output(s, &p);
    } else if (s->n_threads < 2 || w->in * w->out < s->n_threads * STRIPE * PANEL) {
        take_stripes(s, &p, &s->share);
    } else if (s->share.end > 0) { /* skipped in the dry run, which only adds up the costs of the work */
        struct share own = {0};
        take_stripes(s, &p, &own);
        own = share_of(&own, s->thread, s->n_threads);
        take_stripes(s, &p, &own);
    }
}
