/* Computes the gradients of dense parameters, which are sums over the examples of a lane. The threads divide the
 * parameters among themselves (common/base/share.h), so each gradient is written by one thread. Its terms are added
 * one by one in the order of the examples. So the bits depend neither on the thread, nor on whether the examples
 * come at once or in several rounds. */
#ifndef MTPS_MODEL_LAYERS_SUMS_H
#define MTPS_MODEL_LAYERS_SUMS_H

#include "model/layers/matrix.h"

#define SUMS_NO_BIAS ((size_t)-1)

enum {
    SUMS_ROUND = GEMM_TERMS, /* a lane's examples are passed in multiples of this many, except in the last call */
    SUMS_SCRATCH = SUMS_ROUND * 512 /* 32-bit words of a thread's scratch */
};

/* One thread's state while it computes its part of the gradients. Costs are in cycles, roughly. */
struct sums {
    struct share share;
    size_t thread, n_threads;
    float *grad;       /* the gradient of all dense parameters */
    bool resume;       /* add to `grad`, which holds the sums over the lane's earlier examples */
    bool last;         /* these are the lane's last examples */
    bool moderate;     /* set to false if a finished gradient is huge or not finite (vec_is_moderate()) */
    uint32_t *scratch; /* [SUMS_SCRATCH] for bf16 */
};

/* A matrix of rows, stored as f32 or, where `narrow` is set, as bf16. */
struct sums_rows {
    const float *wide;
    const uint16_t *narrow;
    size_t ld;
};

/* dw = x^T dy for x[rows, w->in] and dy[rows, w->out], and the bias's gradient at grad + b. */
void sums_product(struct sums *s, const struct matrix *w, size_t b, size_t rows, struct sums_rows x,
                  struct sums_rows dy);
/* The sums of the columns of dy[rows, n], at grad + at. */
void sums_columns(struct sums *s, size_t at, size_t rows, size_t n, struct sums_rows dy);

/* Computes the weight gradient of a one-hot input: adds each row of dy[rows, n] to row level[row] of the matrix
 * [n_levels, ld] at s->grad + at. Rows whose level is ONE_HOT_NONE are skipped. One thread does all of this, so the
 * caller must have claimed it from s->share, and must pass all the lane's rows. */
void sums_levels(struct sums *s, size_t at, size_t ld, size_t n_levels, const uint32_t *level, size_t rows, size_t n,
                 const float *dy, size_t ldy);

/* Clears s->moderate if sum[rows, n] fails vec_is_moderate(). It is for callers that compute a finished gradient
 * themselves. */
void sums_check(struct sums *s, size_t rows, size_t n, const float *sum, size_t ld);
/* Adds the rows of dy to sum[n], in order. */
void sums_add_rows(size_t rows, size_t n, const float *dy, size_t ldy, float *sum);

#endif
