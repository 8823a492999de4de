/* Matrix products in f32, fused with the elementwise steps around them. Matrices are
 * row-major, any size may be 0, and all functions are thread-safe.
 *
 * Every element of c is one chain of fused multiply-adds over k in ascending order:
 *
 *   s = start[i, j], or 0;  s = fma(a[i, p], b[p, j], s) for p = 0 .. k - 1;  s + bias[j]
 *
 * So its bits do not depend on the other rows and columns, on transposition, packing or
 * alignment, or on the processor. A product may be split by rows, by columns, or along k
 * with start = c. A result of zero is +0. Terms with a factor of zero may be skipped, so
 * zero times infinity need not give NaN. */
#ifndef MTPS_MATH_GEMM_GEMM_H
#define MTPS_MATH_GEMM_GEMM_H

#include <stdbool.h>
#include <stddef.h>

/* Products are best split at multiples of these sizes. BLAS keeps its bits only with such splits. */
enum { GEMM_ROWS = 16, GEMM_COLUMNS = 64, GEMM_TERMS = 256 };

struct gemm_operand {
    const float *v;
    size_t ld;
    bool trans; /* stored transposed */
};

/* c[m, n] = start + a[m, k] b[k, n], then bias, relu and mask in this order. A step whose
 * field is NULL or false is skipped. c must not overlap an input, but start may be c. */
struct gemm {
    size_t m, n, k;
    struct gemm_operand a, b;
    const float *packed; /* b as gemm_pack() lays it out, which is then read instead of b; or NULL */
    float *c;
    size_t ldc;
    const float *start; /* [m, n] the values to which the product is added */
    size_t ld_start;    /* the row stride of `start`; 0 broadcasts one row */
    const float *bias;  /* [n] added to every row */
    bool relu;
    const float *mask; /* [m, n] with stride ldc: c is 0 where mask is not above 0 */
};

/* Computes a product of training: as gemm_chain does, unless BLAS is selected. */
void gemm_run(const struct gemm *g);
/* Computes a product with one chain of fused multiply-adds for each element. It needs 80 KB of stack, or 470 KB if a
 * is transposed. */
void gemm_chain(const struct gemm *g);
/* Names what gemm_run uses: "avx512", "avx2", "neon", "plain" or "BLAS". */
const char *gemm_name(void);

/* Returns the rows [i, i + m) and columns [j, j + n) of a product. If b is packed, j must be
 * a multiple of GEMM_COLUMNS, and so must n unless the part ends at the last column. */
struct gemm gemm_part(const struct gemm *g, size_t i, size_t m, size_t j, size_t n);
/* Returns the part of a product that covers only [p, p + k) of the inner dimension. Its sums continue from what the
 * earlier parts have left in c, so the parts must run in order. It does not use `packed`. */
struct gemm gemm_terms(const struct gemm *g, size_t p, size_t k);

/* ---- a right matrix that many products share ---- */

/* Returns the floats that one row of a right matrix b[k, n] takes after gemm_pack(). */
static inline size_t gemm_packed_width(size_t n)
{
    return (n + 15) / 16 * 16;
}
/* Returns the floats that gemm_pack() needs for b[k, n]: k * gemm_packed_width(n), or 0 if gemm_run would not read a
 * packed matrix. */
size_t gemm_packed_floats(size_t k, size_t n);
/* Packs one of n_parts equal parts of b[k, n]. Threads may pack different parts at once.
 * `packed` should be aligned to 64 bytes. Its layout depends on the processor. */
void gemm_pack(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts, float *packed);
/* Like gemm_pack(), for a b whose stored row i is at b.v + rows[i] * b.ld. NULL means rows[i] = i. */
void gemm_pack_rows(struct gemm_operand b, const size_t *rows, size_t k, size_t n, size_t part, size_t n_parts,
                    float *packed);

/* ---- products that are computed elsewhere ---- */

/* Sends the products of gemm_run to BLAS (gemm_run_blas of blas.h), or with NULL back to
 * gemm_chain. It applies to the whole process, and no product may be running. */
void gemm_select_blas(void (*run)(const struct gemm *g));
/* Whether gemm_run() uses BLAS. The bits of a result then depend on the processor and on the other rows. */
bool gemm_is_blas(void);

/* For a product that other code, such as BLAS, computes: gemm_begin() first copies g->start, if there is one, to the
 * result, and gemm_end() afterwards applies bias, relu and mask. */
void gemm_begin(const struct gemm *g);
void gemm_end(const struct gemm *g);

#endif
