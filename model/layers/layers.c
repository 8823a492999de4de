#include "model/layers/layers.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/layers/bf16_weights.h"

/* ---- product ---- */

static bool is_column(const struct layers_dense *d)
{
    return d->rounded == NULL && d->out == 1 && d->ldw == 1;
}

void layers_dense_forward(const struct layers_dense *d, enum product kind, bool relu, float *y,
                          size_t ldy)
{
    struct gemm g = {.m = d->rows, .n = d->out, .k = d->in,
                     .a = {d->x, d->ldx, false}, .b = {d->w, d->ldw, false},
                     .c = y, .ldc = ldy, .bias = d->b, .relu = relu,
                     .packed = d->packed != NULL ? d->packed[0] : NULL};
    if (d->rounded != NULL) {
        bf16_run(d->rounded->kernels, &g,
                 (struct bf16_operands){.b = d->rounded->forward, .a = d->x16, .c = d->y16});
    } else if (kind == PRODUCT_CHAIN) {
        gemm_chain(&g);
    } else if (is_column(d)) {
        for (size_t r = 0; r < g.m; r++)
            y[r * ldy] = vec_dot(g.k, d->x + r * d->ldx, d->w) + (d->b != NULL ? d->b[0] : 0);
        if (relu) layers_activate(ACT_RELU, g.m, g.n, y, NULL, ldy);
    } else {
        gemm_run(&g);
    }
}

void layers_product(enum product kind, size_t rows, size_t in, size_t out, const float *x,
                    size_t ldx, const float *w, size_t ldw, const float *b, float *y,
                    size_t ldy)
{
    const struct layers_dense d = {rows, in, out, x, w, b, ldx, ldw, NULL, NULL, NULL, NULL};
    layers_dense_forward(&d, kind, false, y, ldy);
}

typedef float v8 LOOSE_VECTOR_OF(32);

ALWAYS_INLINE void sum_columns(const size_t vectors, size_t rows, const float *dy, size_t ldy,
                               float *db)
{
    v8 s[8];
#pragma GCC unroll 8
    for (size_t j = 0; j < vectors; j++) s[j] = ((v8 *)db)[j];
    for (size_t r = 0; r < rows; r++, dy += ldy)
#pragma GCC unroll 8
        for (size_t j = 0; j < vectors; j++) s[j] += ((const v8 *)dy)[j];
#pragma GCC unroll 8
    for (size_t j = 0; j < vectors; j++) ((v8 *)db)[j] = s[j];
}

VECTOR_CLONES
void layers_sum_rows(size_t rows, size_t n, const float *dy, size_t ldy, float *db)
{
    size_t j = 0;
    for (; j + 64 <= n; j += 64) sum_columns(8, rows, dy + j, ldy, db + j);
    for (; j + 16 <= n; j += 16) sum_columns(2, rows, dy + j, ldy, db + j);
    for (; j < n; j++) {
        float s = db[j];
        for (size_t r = 0; r < rows; r++) s += dy[r * ldy + j];
        db[j] = s;
    }
}

/* One output: dw += dy x, dx = dy w, row by row. */
VECTOR_CLONES
static void column_backward(bool add, size_t rows, size_t in, const float *x, size_t ldx,
                            const float *w, const float *dy, size_t ldy,
                            float *restrict dx, size_t lddx, float *restrict dw)
{
    for (size_t r = 0; r < rows; r++) {
        float d = dy[r * ldy];
        const float *xr = x + r * ldx;
        for (size_t i = 0; i < in; i++) dw[i] += d * xr[i];
        if (dx == NULL) continue;
        float *dxr = dx + r * lddx;
        for (size_t i = 0; i < in; i++) dxr[i] = add ? dxr[i] + d * w[i] : d * w[i];
    }
}

static void rounded_backward(const struct layers_dense *d, const struct layers_grads *g,
                             const struct gemm *dw, const struct gemm *dx)
{
    const struct bf16_matrix *w = d->rounded;
    if (g->dy16 != NULL)
        bf16_pack_narrow(d->rows, d->out, g->dy16, g->ldy, w->scratch);
    else
        bf16_pack(false, d->rows, d->out, g->dy, g->ldy, w->scratch);
    bf16_run(w->kernels, dw, (struct bf16_operands){.b = w->scratch, .a = d->x16});
    bf16_run(w->kernels, dx,
             (struct bf16_operands){w->backward, g->dy16, g->dx16, g->relu ? d->x16 : NULL});
}

void layers_dense_backward(const struct layers_dense *d, const struct layers_grads *g)
{
    const struct gemm dw = {.m = d->in, .n = d->out, .k = d->rows,
                            .a = {d->x, d->ldx, true}, .b = {g->dy, g->ldy, false},
                            .c = g->dw, .ldc = d->ldw, .start = g->dw, .ld_start = d->ldw};
    const struct gemm dx = {.m = g->dx != NULL ? d->rows : 0, .n = d->in, .k = d->out,
                            .a = {g->dy, g->ldy, false}, .b = {d->w, d->ldw, true},
                            .c = g->dx, .ldc = g->lddx,
                            .start = g->add ? g->dx : NULL, .ld_start = g->lddx,
                            .mask = g->relu ? d->x : NULL,
                            .packed = d->packed != NULL ? d->packed[1] : NULL};
    if (g->db != NULL && g->dy16 != NULL)
        bf16_sum_rows(d->rows, d->out, g->dy16, g->ldy, g->db);
    else if (g->db != NULL)
        layers_sum_rows(d->rows, d->out, g->dy, g->ldy, g->db);
    if (d->rounded != NULL) {
        rounded_backward(d, g, &dw, &dx);
    } else if (is_column(d)) {
        column_backward(g->add, d->rows, d->in, d->x, d->ldx, d->w, g->dy, g->ldy, g->dx,
                        g->lddx, g->dw);
        gemm_end(&dx);
    } else {
        gemm_run(&dw);
        gemm_run(&dx);
    }
}

void layers_product_backward(bool add, size_t rows, size_t in, size_t out, const float *x,
                             size_t ldx, const float *w, size_t ldw, const float *dy,
                             size_t ldy, float *dx, size_t lddx, float *dw, float *db)
{
    const struct layers_dense d = {rows, in, out, x, w, NULL, ldx, ldw, NULL, NULL, NULL, NULL};
    layers_dense_backward(&d, &(struct layers_grads){dy, dx, dw, db, ldy, lddx, add, false, NULL, NULL});
}

/* ---- activation ---- */

static void activate(enum activation act, size_t n, const float *x, float *y)
{
    switch (act) {
    case ACT_RELU:
        vec_relu(n, x, y);
        break;
    case ACT_GELU:
        vec_gelu(n, x, y);
        break;
    case ACT_SILU:
        vec_silu(n, x, y);
        break;
    case ACT_TANH:
        vec_tanh(n, x, y);
        break;
    }
}

void layers_activate(enum activation act, size_t rows, size_t n, float *y, float *pre,
                     size_t ldy)
{
    if (n == ldy) {
        n *= rows;
        rows = 1;
    }
    for (size_t r = 0; r < rows; r++, y += ldy) {
        if (pre == NULL) {
            activate(act, n, y, y);
        } else {
            memcpy(pre, y, n * sizeof *y);
            activate(act, n, pre, y);
            pre += ldy;
        }
    }
}

void layers_activate_backward(enum activation act, size_t rows, size_t n, const float *y,
                              const float *pre, float *dy, size_t ldy)
{
    if (n == ldy) {
        n *= rows;
        rows = 1;
    }
    for (size_t r = 0; r < rows; r++) {
        size_t at = r * ldy;
        switch (act) {
        case ACT_RELU:
            vec_relu_backward(n, y + at, dy + at, dy + at);
            break;
        case ACT_GELU:
            vec_gelu_backward(n, pre + at, dy + at, dy + at);
            break;
        case ACT_SILU:
            vec_silu_backward(n, pre + at, dy + at, dy + at);
            break;
        case ACT_TANH:
            vec_tanh_backward(n, y + at, dy + at, dy + at);
            break;
        }
    }
}
