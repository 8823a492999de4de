/* Matrix products on bf16: operands are rounded to the upper half of a float (nearest, ties
 * to even), products are exact in f32 and added up in f32. AMX tiles or AVX-512 BF16 where the
 * processor has them, else the same operands by f32 vectors. Row-major, any size may be 0.
 *
 * A row of the result depends on its row of a and on b alone, in one sequence of sums, not on
 * the number of rows. That sequence differs between AMX, AVX-512 BF16 and the rest. */
#ifndef MTPS_MATH_BF16_BF16_H
#define MTPS_MATH_BF16_BF16_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/gemm/gemm.h"

/* The best ones of this processor. Instructions whose products are not those of plain loops are left
 * out: *refused (may be NULL) names them, else it is NULL. Asks Linux for tiles, which holds for all
 * threads of the process. */
struct bf16_kernels;
const struct bf16_kernels *bf16_pick(const char **refused);
/* "amx", "avx512_bf16", "avx2" or "plain". */
const char *bf16_name(const struct bf16_kernels *kernels);

/* b[k, n] as the products read it; trans: b is given as [n, k]. packed holds
 * bf16_packed(k, n) pairs of numbers. */
size_t bf16_packed(size_t k, size_t n);
void bf16_pack(bool trans, size_t k, size_t n, const float *b, size_t ldb,
               uint32_t *packed);
void bf16_pack_narrow(size_t k, size_t n, const uint16_t *b, size_t ldb,
                      uint32_t *packed);

/* Matrices that are stored as bf16 ("narrow"). Each takes the place of the one of a struct
 * gemm, with its stride; NULL: that one holds floats. mask has the type of c. */
struct bf16_operands {
    const uint32_t *b; /* packed; never NULL */
    const uint16_t *a;
    uint16_t *c;
    const uint16_t *mask;
};
/* The product g. Start, bias, relu, mask and the rounding of a narrow c are applied while
 * the sums are in the first-level cache. Needs 90 KB of stack. */
void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g,
              struct bf16_operands x);
/* The next k at which a narrow a is read without a copy. Rows of a that are filled up to it
 * with zeros fit the same packed b. */
size_t bf16_depth(const struct bf16_kernels *kernels, size_t k);
/* The plain case: c[m, n] = a b; add: c += a b. a is [m, k]; trans: given as [k, m]. */
void bf16_gemm(const struct bf16_kernels *kernels, bool trans, size_t m, size_t n,
               size_t k, const float *a, size_t lda, const uint32_t *packed, bool add,
               float *c, size_t ldc);

/* y[rows, n] = x, rounded or exact. */
void bf16_narrow(size_t rows, size_t n, const float *x, size_t ldx, uint16_t *y,
                 size_t ldy);
void bf16_widen(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *y,
                size_t ldy);
/* sum[n] += the rows of x, in order. */
void bf16_sum_rows(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *sum);
/* In place; NaN stays. */
void bf16_relu(size_t rows, size_t n, uint16_t *x, size_t ldx);

#endif
