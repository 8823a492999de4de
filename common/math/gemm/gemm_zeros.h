/* Sums of a product that pass over the zeros of a, for gemm_avx2.c. A relu leaves half of
 * its outputs zero or more, and so of their gradients. A zero changes no chain of fused
 * multiply-adds while b is finite: the sums are those of all terms. */
#ifndef MTPS_MATH_GEMM_GEMM_ZEROS_H
#define MTPS_MATH_GEMM_GEMM_ZEROS_H

#include <stdint.h>

#include "common/math/gemm/gemm.h"

enum {
    ZEROS_ROWS = 120,   /* of a, at most */
    ZEROS_K = 320,      /* at most */
    ZEROS_COLUMNS = 64, /* of b, summed together */
    ZEROS_WORD = 64     /* k of one word of bits; so many rows of b stay in the cache */
};

/* Some rows of a, and which of their numbers are not zero. */
struct gemm_zeros {
    _Alignas(64) float sums[ZEROS_ROWS][ZEROS_COLUMNS];
    float copy[ZEROS_ROWS * (ZEROS_K + 16)]; /* of a transposed a */
    uint64_t bits[ZEROS_K / ZEROS_WORD][ZEROS_ROWS];
    const float *a; /* [rows, k] */
    size_t rows, k, lda;
};

/* Is this way the faster one? Looks at a sample of a. */
bool gemm_zeros_pay(const struct gemm *g);
/* Rows [first, first + rows) of g's a; at least 8. */
void gemm_zeros_find(const struct gemm *g, size_t first, size_t rows,
                     struct gemm_zeros *z);
/* z->sums = these rows times 8 strips [k, 8] of b, which are `strip` floats apart. */
void gemm_zeros_sum(struct gemm_zeros *z, const float *b, size_t strip);

#endif
