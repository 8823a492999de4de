#include "model/layers/layers.h"

#include <math.h>
#include <string.h>

#include "common/math/activation_scalar.h"
#include "common/math/tiny.h"
#include "common/math/vec.h"
#include "common/math/vec_sums.h"

/* ---- product ---- */

static bool is_column(const struct matrix *w)
{
    return w->bf16 == NULL && w->out == 1 && w->ldw == 1;
}

VECTOR_CLONES static void column_forward(const struct layers_dense *d, float *restrict y, size_t ldy)
{
    const float *w = d->params + d->w.w, bias = d->b != NULL ? d->b[0] : 0;
    for (size_t r = 0; r < d->rows; r++) y[r * ldy] = vec_dot_inline(d->w.in, d->x + r * d->ldx, w) + bias;
}

void layers_dense_forward(const struct layers_dense *d, enum product kind, bool relu, float *y,
                          size_t ldy)
{
    const struct matrix *w = &d->w;
    struct gemm g = {.m = d->rows, .n = w->out, .k = w->in,
                     .a = {d->x, d->ldx, false}, .b = {d->params + w->w, w->ldw, false},
                     .c = y, .ldc = ldy, .bias = d->b, .relu = relu};
    if (w->bf16 == NULL && kind == PRODUCT_SCORING) {
        gemm_chain(&g);
    } else if (is_column(w)) {
        column_forward(d, y, ldy);
        if (relu) layers_activate(ACT_RELU, g.m, g.n, y, NULL, ldy);
    } else {
        matrix_forward(w, d->params, g, (struct bf16_operands){.a = d->x16, .c = d->y16});
    }
}

void layers_product(enum product kind, size_t rows, size_t in, size_t out, const float *x,
                    size_t ldx, const float *w, size_t ldw, const float *b, float *y,
                    size_t ldy)
{
    const struct layers_dense d = {.rows = rows, .w = {.in = in, .out = out, .ldw = ldw},
                                   .params = w, .b = b, .x = x, .ldx = ldx};
    layers_dense_forward(&d, kind, false, y, ldy);
}

/* Whether the layer as a whole is on its way to 0, judged by some weights along its diagonal. */
static bool has_decayed(const struct matrix *w, const float *params)
{
    enum { SAMPLES = 16 };
    static const float SMALL = 0x1p-12F;
    for (size_t s = 0; s < SAMPLES; s++) {
        const size_t i = s * w->in / SAMPLES, j = s * w->out / SAMPLES;
        if (fabsf(params[w->w + (w->rows ? w->rows[i] : i) * w->ldw + j]) >= SMALL) return false;
    }
    return true;
}

void layers_dense_backward(const struct layers_dense *d, const struct layers_grads *g)
{
    const struct gemm dx = {.m = d->rows, .a = {g->dy, g->ldy, false},
                            .c = g->dx, .ldc = g->lddx,
                            .start = g->add ? g->dx : NULL, .ld_start = g->lddx,
                            .mask = g->relu ? d->x : NULL};
    const struct bf16_operands narrow = {.a = g->dy16, .c = g->dx16, .mask = g->relu ? d->x16 : NULL};
    if (is_column(&d->w)) { /* its transpose is a row, as it is stored */
        const struct matrix row = {.in = 1, .out = d->w.in, .w = d->w.w, .ldw = d->w.in};
        matrix_forward(&row, d->params, dx, narrow);
    } else {
        matrix_backward(&d->w, d->params, dx, narrow);
    }
    /* A few such layers in a row would make the gradient subnormal. Others are spared this pass. */
    if (g->dx16 != NULL || d->w.in == 0 || d->w.out == 0 || !has_decayed(&d->w, d->params)) return;
    for (size_t r = 0; r < d->rows; r++)
        tiny_flush_values(d->w.in, g->dx + r * g->lddx, g->dx + r * g->lddx);
}

/* ---- activation ---- */

/* A call for each row would cost more than a relu does. */
VECTOR_CLONES static void relu_rows(size_t rows, size_t n, float *y, size_t ldy)
{
    for (size_t r = 0; r < rows; r++, y += ldy)
        for (size_t j = 0; j < n; j++) y[j] = relu_of(y[j]);
}

VECTOR_CLONES
void layers_relu_backward(float scale, size_t rows, size_t n, const float *restrict y, float *restrict dy,
                          size_t ldy)
{
    for (size_t r = 0; r < rows; r++, y += ldy, dy += ldy)
        for (size_t j = 0; j < n; j++) dy[j] = relu_gradient(y[j], dy[j] * scale);
}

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
    enum { LONG_ROW = 128 }; /* is worth a call, which finds the row's copy still in the cache */
    if (n == ldy && (pre == NULL || n < LONG_ROW)) {
        n *= rows;
        rows = 1;
    }
    if (act == ACT_RELU && pre == NULL) {
        relu_rows(rows, n, y, ldy);
        return;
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
