/* Inner loops of the project form, once per instruction set. All work on a block
 * of `cols` columns of layer 1's output, so that what a block needs stays in the
 * second-level cache. Which set is used is decided once, at layer1_create. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_KERNELS_H
#define MTPS_MODEL_LAYER1_LAYER1_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    KERNEL_COLS = 64,  /* widest block */
    KERNEL_SUMMED = 48 /* distinct rows that go through backward together */
};

/* Distinct rows of one feature and where they occur. */
struct kernel_rows {
    size_t n, dim, ld;       /* U, floats of a row, stride of e and de (dim rounded up) */
    const float *e;          /* [U, ld], padded with zeros */
    float *de;               /* [U, ld] gradient, added to */
    const uint32_t *t_off, *t_row; /* rows of the batch that hold u */
    const float *scale;      /* [B] factor of each batch row (mean, sqrtn); NULL = 1 */
    const float *factor;     /* beside t_row: that of each occurrence, instead; or NULL */
    float *space;            /* [KERNEL_SUMMED + ld, KERNEL_COLS] scratch of backward */
};

/* Rows that something is added to: read at `from`, written at `to`, which may be the same. */
struct kernel_sums {
    const float *from;
    size_t ld_from; /* 0: one row for all */
    float *to;
    size_t ld_to;
};

/* Rows of p for F single-valued features: that of batch row s and feature f is row[s * ld + f]. */
struct kernel_index {
    size_t B, F, ld;
    const uint32_t *row;
};

struct layer1_kernels {
    const char *name;
    size_t multiple; /* columns must be a multiple of this */
    /* p[U, cols] = e W; W [dim, ldw] at the block's first column. */
    void (*product)(const struct kernel_rows *r, const float *W, size_t ldw, size_t cols, float *p);
    /* y[s] += sum over f of p[index[s, f]], in order of f. F may be 0: a copy. */
    void (*gather)(struct kernel_index index, const float *p, size_t cols, struct kernel_sums y);
    /* y[s] += scale[s] * sum over occurrences [off[s], off[s+1]) of factor * p[idx]; factor
     * and scale may be NULL. */
    void (*gather_multi)(size_t B, const uint32_t *off, const uint32_t *idx, const float *factor,
                         const float *scale, const float *p, size_t cols, float *y, size_t ldy);
    /* S[u] = sum of scale or factor * dy[B, cols] over u's rows; s[n, KERNEL_COLS] gets those
     * from `first` on. */
    void (*sum)(const struct kernel_rows *r, size_t first, size_t n, const float *dy, size_t cols,
                float *s);
    /* dW = e^T S; de += S W^T. */
    void (*backward)(const struct kernel_rows *r, const float *dy, const float *W, size_t ldw,
                     size_t cols, float *dW, size_t lddw);
};

extern const struct layer1_kernels layer1_kernels_avx512, layer1_kernels_avx2, layer1_kernels_plain;

/* The best one this machine can run. */
const struct layer1_kernels *layer1_kernels_pick(void);

#endif
