/* Skips the zeros of a in the products of gemm_avx2.c. At least half of the outputs of a
 * ReLU, and of their gradients, tend to be zero. While b is finite, a zero term does not
 * change a chain of fused multiply-adds, so the sums keep the same bits. */
#ifndef MTPS_MATH_GEMM_GEMM_ZEROS_H
#define MTPS_MATH_GEMM_GEMM_ZEROS_H

#include <stdint.h>

#include "common/math/gemm/gemm.h"

enum {
    ZEROS_ROWS = 120,   /* of a, at most */
    ZEROS_K = 320,      /* at most */
    ZEROS_COLUMNS = 64, /* of b, summed together */
    ZEROS_WORD = 64     /* terms per bit mask; that many rows of b fit in the cache */
};

/* Some rows of a, and which of their numbers are not zero. */
struct gemm_zeros {
    _Alignas(64) float sums[ZEROS_ROWS][ZEROS_COLUMNS];
    float copy[ZEROS_ROWS * (ZEROS_K + 16)]; /* of a transposed a */
    uint64_t bits[ZEROS_K / ZEROS_WORD][ZEROS_ROWS];
    const float *a; /* [rows, k] */
    size_t rows, k, lda;
};

/* Estimates from a sample of a whether skipping zeros is faster. */
bool gemm_zeros_worthwhile(const struct gemm *g);
/* Finds the nonzeros in rows [first, first + rows) of a. It needs at least 8 rows. */
void gemm_zeros_find(const struct gemm *g, size_t first, size_t rows,
                     struct gemm_zeros *z);
/* Sets z->sums to those rows times 8 strips [k, 8] of b, which are `strip` floats apart. */
void gemm_zeros_sum(struct gemm_zeros *z, const float *b, size_t strip);

#endif
