/* Matrix products in bfloat16. Operands are rounded to the upper half of a float (to
 * nearest, ties to even); products are exact in f32 and are accumulated in f32. The kernels
 * use AMX or AVX-512 BF16 if the processor has them, and f32 vectors otherwise. Matrices
 * are row-major, and any size may be 0. "Narrow" means stored as bf16, "wide" as f32.
 *
 * A row of the result depends only on its row of a and on b, not on the number of rows. Sums
 * begin from `start`, so a product may also be split along k, at multiples of 32.
 * The order of summation differs between AMX, AVX-512 BF16 and the other kernels. */
#ifndef MTPS_MATH_BF16_BF16_H
#define MTPS_MATH_BF16_BF16_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/gemm/gemm.h"

/* Picks the fastest kernels of this processor that pass a self-test. If `refused` is not
 * NULL, it gets the name of kernels that failed the test, or NULL. For AMX this asks Linux
 * for permission, which then applies to all threads of the process. */
struct bf16_kernels;
const struct bf16_kernels *bf16_pick(const char **refused);
/* Returns the kernels' name: "amx", "avx512_bf16", "avx512", "avx2", "neon" or "plain". */
const char *bf16_name(const struct bf16_kernels *kernels);
/* Names the kernels' order of summation: "amx", "avx512_bf16", or "f32 vectors" for all others. */
const char *bf16_order(const struct bf16_kernels *kernels);
/* Returns why the system keeps a processor from its faster kernels, or NULL. */
const char *bf16_obstacle(void);

/* Packs b[k, n] into the layout that the kernels read. With `trans`, b is given as [n, k].
 * `packed` needs bf16_packed(k, n) elements, each a pair of numbers. */
size_t bf16_packed(size_t k, size_t n);
void bf16_pack(bool trans, size_t k, size_t n, const float *b, size_t ldb, uint32_t *packed);
void bf16_pack_narrow(size_t k, size_t n, const uint16_t *b, size_t ldb, uint32_t *packed);
/* Packs one of n_parts equal parts of b[k, n]. Threads may pack different parts at once. The
 * columns from j on, for j a multiple of 16, are a packed matrix at packed + bf16_packed(k, j). */
void bf16_pack_part(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts, uint32_t *packed);

/* Operands that are stored as bf16. Each replaces the matrix of the same name in a struct
 * gemm and uses its stride; NULL means the f32 matrix is used. mask has the type of c. */
struct bf16_operands {
    const uint32_t *b; /* the right matrix, packed; never NULL */
    const uint16_t *a;
    uint16_t *c;
    const uint16_t *mask;
};
/* Computes the matrix product g in bf16. The start values, bias, ReLU, mask and the rounding of a bf16 result are
 * applied before the sums are stored. It needs 90 KB of stack. With scratch space (gemm/scratch.h), all kernels but
 * those for AMX skip the zeros of a large left matrix. That changes no bit of the result. */
void bf16_run(const struct bf16_kernels *kernels, const struct gemm *g, struct bf16_operands x);

/* Convert x[rows, n] to y. Narrowing rounds, and may turn subnormal numbers into 0.
 * Widening is exact. */
void bf16_narrow(size_t rows, size_t n, const float *x, size_t ldx, uint16_t *y, size_t ldy);
void bf16_widen(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *y, size_t ldy);
/* Adds the rows of x to sum[n], in order. */
void bf16_sum_rows(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *sum);
/* Applies ReLU in place. NaN is kept. */
void bf16_relu(size_t rows, size_t n, uint16_t *x, size_t ldx);

#endif
