/* The two steps of a layer, y = f(x w + b), on rows with strides. Forward and
 * backward of each are neighbours in layers.c, a plain reference is below.
 *
 * Shapes: x[rows, in] (stride ldx), w[in, out] (ldw), b[out], y[rows, out] (ldy).
 * b may be NULL: no bias. The gradients of w and b are computed by sums.h. */
#ifndef MTPS_MODEL_LAYERS_LAYERS_H
#define MTPS_MODEL_LAYERS_LAYERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "model/layers/matrix.h"

/* Training follows train.products. In scoring, the bits of a row always depend on the row and the
 * weights alone (gemm.h). */
enum product { PRODUCT_TRAINING, PRODUCT_SCORING };

void layers_product(enum product kind, size_t rows, size_t in, size_t out, const float *x,
                    size_t ldx, const float *w, size_t ldw, const float *b, float *y,
                    size_t ldy);

/* The same product and its gradient, also on bf16, and with a relu computed while results are stored. */
struct layers_dense {
    size_t rows;
    struct matrix w;
    const float *params, *b, *x;
    size_t ldx;
    const uint16_t *x16; /* on bf16: x and y where they are stored as bf16, else NULL */
    uint16_t *y16;
};
struct layers_grads {
    const float *dy;
    float *dx;
    size_t ldy, lddx;
    bool add;
    bool relu; /* x is a relu's output: dx is the gradient of its input. lddx = ldx */
    const uint16_t *dy16; /* in place of dy and dx, where there are y16 and x16 */
    uint16_t *dx16;
};
void layers_dense_forward(const struct layers_dense *d, enum product kind, bool relu, float *y,
                          size_t ldy);
void layers_dense_backward(const struct layers_dense *d, const struct layers_grads *g);

/* y = f(y). pre (stride ldy, may be NULL unless gelu or silu) keeps the input. */
void layers_activate(enum activation act, size_t rows, size_t n, float *y, float *pre,
                     size_t ldy);
/* dy *= f', from y (relu, tanh) or pre (gelu, silu), all with stride ldy. */
void layers_activate_backward(enum activation act, size_t rows, size_t n, const float *y,
                              const float *pre, float *dy, size_t ldy);

/* The way back through y = dropout(relu(x)), whose kept values were multiplied by `scale`. What
 * was dropped is 0 in y, so the random numbers are not needed again. */
void layers_relu_backward(float scale, size_t rows, size_t n, const float *y, float *dy, size_t ldy);

#endif
