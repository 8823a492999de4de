/* Inner loops of the project form, once per instruction set, all with the same bits. They
 * work on a block of 16, 32, 48 or 64 columns of layer 1's output, so that what a block needs stays
 * in the cache. Which set is used is decided once, at layer1_create. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_KERNELS_H
#define MTPS_MODEL_LAYER1_LAYER1_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { KERNEL_COLS = 64 }; /* widest block */

/* Rows that something is added to: read at `from`, written at `to`, which may be the same. */
struct kernel_sums {
    const float *from;
    size_t ld_from; /* 0: one row for all */
    float *to;
    size_t ld_to;
};

/* A single-valued feature: example s has the projected row p[idx[s]]. */
struct kernel_feature {
    const uint32_t *idx;
    const float *p;
};

/* Features whose projected rows are added to B examples in one pass. */
struct kernel_group {
    size_t B, n;
    const struct kernel_feature *features; /* [n] */
    const float *common;                   /* [cols] is added to every example */
};

/* The lists of B examples: example s has the occurrences [off[s], off[s + 1]). */
struct kernel_lists {
    size_t B;
    const uint32_t *off, *idx;
    const float *factor; /* of each occurrence, or NULL */
    const float *scale;  /* of each example, or NULL */
};

/* n distinct ids: id u occurs in the examples t_row[t_off[u] .. t_off[u + 1]). */
struct kernel_ids {
    size_t n;
    const uint32_t *t_off, *t_row;
    const float *factor; /* beside t_row, or NULL */
    const float *scale;  /* of each example, or NULL */
};

/* p and s have a row stride of `cols`. */
struct layer1_kernels {
    /* y[s] += common, and then its row of each feature in order. */
    void (*gather)(const struct kernel_group *group, size_t cols, struct kernel_sums y);
    /* y[s] += scale[s] * sum over the occurrences of factor * p[idx]. */
    void (*gather_lists)(const struct kernel_lists *lists, const float *p, size_t cols, float *y, size_t ldy);
    /* s[u] = sum over the occurrences of factor or scale times dy[B, cols]. */
    void (*sum)(const struct kernel_ids *ids, const float *dy, size_t ldy, size_t cols, float *s);
};

extern const struct layer1_kernels layer1_kernels_avx512, layer1_kernels_avx2, layer1_kernels_neon,
    layer1_kernels_plain;

/* The best one this machine can run. */
const struct layer1_kernels *layer1_kernels_pick(void);

#endif
