/* The matrix products of training in f32, fused with the elementwise steps around them.
 * Matrices are row-major, any size may be 0, and all functions are thread-safe.
 *
 * Results have the same bits as blas_gemm followed by plain loops. BLAS copies both operands
 * and clears c in every call, which costs a fifth of the time at the sizes of a layer. So
 * a kernel of gemm_kernel.h is used instead, if a self-test at the first call shows that it
 * gives the same bits as the installed BLAS. */
#ifndef MTPS_MATH_GEMM_GEMM_H
#define MTPS_MATH_GEMM_GEMM_H

#include <stdbool.h>
#include <stddef.h>

struct gemm_operand {
    const float *v;
    size_t ld;
    bool trans; /* stored transposed */
};

/* Caches the packed b between products that share it. Clear `filled` when b changes. */
struct gemm_cache {
    float *packed; /* [gemm_cache_floats(k, n)], 64-byte aligned */
    bool filled;
};
/* Returns a multiple of 16, or 0 if products of this shape would not use a cache. */
size_t gemm_cache_floats(size_t k, size_t n);

/* c[m, n] = start + a[m, k] b[k, n], then bias, relu and mask in this order. A step whose
 * field is NULL or false is skipped. c must not overlap an input, but start may be c. */
struct gemm {
    size_t m, n, k;
    struct gemm_operand a, b;
    float *c;
    size_t ldc;
    const float *start; /* [m, n] */
    size_t ld_start;    /* 0 broadcasts one row */
    const float *bias;  /* [n] added to every row */
    bool relu;
    const float *mask; /* [m, n] with stride ldc: c is 0 where mask is not above 0 */
    struct gemm_cache *cache;
};

void gemm_run(const struct gemm *g);
/* Computes the product with BLAS. The kernels must match its bits. */
void gemm_run_blas(const struct gemm *g);
/* Names the kernel that gemm_run uses here: "avx512", "avx2" or "BLAS". */
const char *gemm_name(void);

/* The steps before and after a product that is computed elsewhere. gemm_begin copies
 * start to c, if there is one; gemm_end applies bias, relu and mask. */
void gemm_begin(const struct gemm *g);
void gemm_end(const struct gemm *g);

#endif
