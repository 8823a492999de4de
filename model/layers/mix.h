/* The mixture of experts: out = sum over its experts of weight * expert (MMoE
 * eq. 6), forward, backward and the softmax's backward. Rows have strides; widths
 * are multiples of 8 floats and rows are 32-byte aligned. Sums over experts and
 * over columns follow one fixed order, the same for any number of rows. */
#ifndef MTPS_MODEL_LAYERS_MIX_H
#define MTPS_MODEL_LAYERS_MIX_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/partition.h"

/* Rows of something: row r is at p + r * ld. */
struct mix_rows {
    float *p;
    size_t ld;
};

/* out[r, 0..width) = sum_i g[r, i] * f_i[r, 0..width), i = 0..n-1 in order. n >= 1. */
void mix_forward(size_t rows, size_t n, size_t width, struct mix_rows g,
                 const struct mix_rows *f, struct mix_rows out);

/* What an expert's gradient needs of one mix that reads it. */
struct mix_use {
    const float *g; /* column of the expert's weight */
    float *q;       /* column that receives <d, f> */
    size_t ld;      /* of both */
    const float *d; /* [rows, width] gradient of the mix's output */
    float factor;   /* of d in df */
};

struct mix_expert {
    const float *f;
    float *df;
    size_t ld, width;
    const struct mix_use *uses; /* [n_uses], at least one */
    size_t n_uses;
    bool add;
    float relu_scale; /* not 0: f is the output of a relu, times this */
};

/* For each of n experts, df = sum_j factor_j g_j d_j (with `add`, +=) and q_j = <d_j, f>, over its
 * uses in order. With a relu_scale, df then becomes the gradient of the relu's input. */
void mix_backward(struct range rows, size_t n, const struct mix_expert *experts);
/* What it calls on processors with AVX-512. */
void mix_backward_avx512(struct range rows, size_t n, const struct mix_expert *experts);

/* q -> gradient of the gate's output: g_i (q_i - sum_j g_j q_j), in place. */
void mix_softmax_backward(size_t rows, size_t n, struct mix_rows g, struct mix_rows q);

#endif
