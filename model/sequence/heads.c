/* Attention with several heads (heads.h).
 *
 * Queries are transposed, so that each SIMD lane has one query. Then even narrow heads fill the registers, and a
 * softmax needs no sum across one. One head takes a group of queries at a time, whose weights stay in the
 * first-level cache from the first product to the last. */
#include "model/sequence/heads.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/gemm/gemm.h"
#include "common/math/transpose.h"
#include "common/math/vec.h"

enum { GROUP = VEC_SOFTMAX_COLUMNS, SQUARE = 8 };

static size_t padded(size_t n)
{
    return (n + SQUARE - 1) / SQUARE * SQUARE;
}

/* Sets to[j, i] = from[i, j] for from[rows, n], in square tiles. The last tiles overlap their neighbours. */
VECTOR_CLONES static void transpose(size_t rows, size_t n, const float *from, size_t ld_from, float *to, size_t ld_to)
{
    if (rows < SQUARE || n < SQUARE) {
        for (size_t i = 0; i < rows; i++)
            for (size_t j = 0; j < n; j++) to[j * ld_to + i] = from[i * ld_from + j];
        return;
    }
    for (size_t row = 0; row < rows; row += SQUARE)
        for (size_t col = 0; col < n; col += SQUARE) {
            size_t i = smaller(row, rows - SQUARE), j = smaller(col, n - SQUARE);
            transpose_8x8(from + i * ld_from + j, ld_from, to + j * ld_to + i, ld_to);
        }
}

/* A group of consecutive queries whose attention is computed together: n of them, from `first` on. The matrices q,
 * dq, result, p and dp have one column for each of these queries, and are padded with zeros to `ld` columns. */
struct group {
    size_t first, n, ld;
    size_t first_key, n_keys; /* the range of keys that these queries attend to; not all keys if causal */
    size_t dim;               /* the columns of a head */
    float scale;
    float *q, *dq, *result; /* [width, ld] scaled queries, their gradient, and the output or its gradient */
    float *p, *dp;          /* [n_keys, ld] the weights of one head */
    float *dk, *dv;         /* [width, ld_keys] the gradients of keys and values, summed over all queries */
    size_t ld_keys;
};

size_t heads_scratch(size_t width, size_t n_keys)
{
    return (3 * width + 2 * n_keys) * GROUP + 2 * width * padded(n_keys);
}

/* Copies the rows of x[n_queries, width] that belong to this group of queries into to[width, g->ld], transposed, so
 * that each query is a column. */
static void take_columns(const struct heads *h, const struct group *g, const float *x, float *to)
{
    if (g->n < g->ld) memset(to, 0, h->width * g->ld * sizeof *to);
    transpose(g->n, h->width, x + g->first * h->width, h->width, to, g->ld);
}

static void give_columns(const struct heads *h, const struct group *g, const float *from, float *x)
{
    transpose(h->width, g->n, from, g->ld, x + g->first * h->width, h->width);
}

static struct group begin_group(const struct heads *h, size_t first)
{
    assert(h->width % h->n_heads == 0 && (!h->causal || h->n_queries <= h->n_keys));
    struct group g = {.first = first, .n = smaller(h->n_queries - first, GROUP)};
    g.ld = padded(g.n);
    g.first_key = h->causal ? first : 0;
    g.n_keys = h->n_keys - g.first_key;
    g.dim = h->width / h->n_heads;
    g.scale = 1.0f / __builtin_sqrtf((float)g.dim);
    g.ld_keys = padded(h->n_keys);
    g.dk = h->scratch;
    g.dv = g.dk + h->width * g.ld_keys;
    g.q = g.dv + h->width * g.ld_keys;
    g.dq = g.q + h->width * g.ld;
    g.result = g.dq + h->width * g.ld;
    g.p = g.result + h->width * g.ld;
    g.dp = g.p + g.n_keys * g.ld;
    take_columns(h, &g, h->q, g.q);
    vec_scale(h->width * g.ld, g.scale, g.q);
    return g;
}

/* ---- the three products of the head whose columns begin at `col` ---- */

/* Computes one head's dot products of all keys with all queries: out[key, query] = rows[key, :] . columns[:, query].
 * The head's columns begin at `col`. */
static void dots(const struct heads *h, const struct group *g, size_t col, const float *rows, const float *columns,
                 float *out)
{
    gemm_chain(&(struct gemm){.m = g->n_keys,
                              .n = g->ld,
                              .k = g->dim,
                              .a = {rows + g->first_key * h->ld + col, h->ld, false},
                              .b = {columns + col * g->ld, g->ld, false},
                              .c = out,
                              .ldc = g->ld});
}

/* For each query of the group, computes a weighted sum of one head's keys or values, `rows`: out[:, query] = the sum
 * over the keys of weights[key, query] * rows[key, :]. The head's columns begin at `col`. */
static void sum_over_keys(const struct heads *h, const struct group *g, size_t col, const float *weights,
                          const float *rows, float *out)
{
    gemm_chain(&(struct gemm){.m = g->dim,
                              .n = g->ld,
                              .k = g->n_keys,
                              .a = {rows + g->first_key * h->ld + col, h->ld, true},
                              .b = {weights, g->ld, false},
                              .c = out + col * g->ld,
                              .ldc = g->ld});
}

/* Accumulates the gradient of one head's keys or values: out[:, key] += the sum over this group's queries of
 * weights[key, query] * columns[:, query]. The first group of queries overwrites `out` instead. The head's rows
 * begin at `col`. */
static void sum_over_queries(const struct group *g, size_t col, const float *weights, const float *columns, float *out)
{
    float *sums = out + col * g->ld_keys + g->first_key;
    gemm_chain(&(struct gemm){.m = g->dim,
                              .n = g->n_keys,
                              .k = g->n,
                              .a = {columns + col * g->ld, g->ld, false},
                              .b = {weights, g->ld, true},
                              .c = sums,
                              .ldc = g->ld_keys,
                              .start = g->first > 0 ? sums : NULL,
                              .ld_start = g->ld_keys});
}

/* ---- forward and backward ---- */

static void find_weights(const struct heads *h, const struct group *g, size_t col)
{
    dots(h, g, col, h->k, g->q, g->p);
    if (h->causal)
        for (size_t key = 0; key < g->n; key++)
            for (size_t query = key + 1; query < g->n; query++) g->p[key * g->ld + query] = -INFINITY;
    vec_softmax_columns(g->n_keys, g->ld, g->p);
}

void heads_forward(const struct heads *h, float *result)
{
    for (size_t first = 0; first < h->n_queries; first += GROUP) {
        const struct group g = begin_group(h, first);
        for (size_t col = 0; col < h->width; col += g.dim) {
            find_weights(h, &g, col);
            sum_over_keys(h, &g, col, g.p, h->v, g.result);
        }
        give_columns(h, &g, g.result, result);
    }
}

void heads_backward(const struct heads *h, const struct heads_grads *d)
{
    for (size_t first = 0; first < h->n_queries; first += GROUP) {
        const struct group g = begin_group(h, first);
        take_columns(h, &g, d->result, g.result);
        for (size_t col = 0; col < h->width; col += g.dim) {
            find_weights(h, &g, col);
            sum_over_queries(&g, col, g.p, g.result, g.dv);
            dots(h, &g, col, h->v, g.result, g.dp);
            vec_softmax_columns_backward(g.n_keys, g.ld, g.p, g.dp);
            sum_over_queries(&g, col, g.dp, g.q, g.dk);
            sum_over_keys(h, &g, col, g.dp, h->k, g.dq);
        }
        vec_scale(h->width * g.ld, g.scale, g.dq);
        give_columns(h, &g, g.dq, d->q);
        if (first + g.n < h->n_queries) continue;
        transpose(h->width, h->n_keys, g.dk, g.ld_keys, d->k, h->ld);
        transpose(h->width, h->n_keys, g.dv, g.ld_keys, d->v, h->ld);
    }
}
