/* Matrix products on bf16: operands are rounded to the upper half of a float (nearest, ties
 * to even), products are exact in f32 and added up in f32. AMX tiles or AVX-512 BF16 where the
 * processor has them, else the same operands by f32 vectors. Row-major, any size may be 0.
 *
 * A row of the result depends on its row of a and on b alone, in one sequence of sums, not on
 * the number of rows. That sequence differs between AMX, AVX-512 BF16 and the rest. */
#ifndef MTPS_MATH_BF16_H
#define MTPS_MATH_BF16_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/gemm.h"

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
/* The product g with `packed` in place of g->b. Rows of a are rounded, and rows of c get
 * their bias, relu and mask, a few at a time while they are in the cache. */
void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g,
              const uint32_t *packed);
/* Its plain case: c[m, n] = a b; add: c += a b. a is [m, k]; trans: given as [k, m]. */
void bf16_gemm(const struct bf16_kernels *kernels, bool trans, size_t m, size_t n,
               size_t k, const float *a, size_t lda, const uint32_t *packed, bool add,
               float *c, size_t ldc);

/* x rounded, as a float again. */
void bf16_round(size_t n, const float *x, float *y);

#endif
