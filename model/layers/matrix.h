/* A weight matrix w[in, out] of the parameter vector, packed for y = x w and for
 * dx = dy w^T. Training packs it once per step, and all threads read that copy. */
#ifndef MTPS_MODEL_LAYERS_MATRIX_H
#define MTPS_MODEL_LAYERS_MATRIX_H

#include "common/base/mem.h"
#include "common/base/share.h"
#include "common/math/bf16/bf16.h"

struct matrix {
    const struct bf16_kernels *bf16; /* the bf16 kernels; NULL: products with the matrix are in f32 */
    size_t in, out;
    size_t w, ldw;            /* the matrix's offset and row stride in the parameters */
    void *forward, *backward; /* packed copies; NULL: that product reads the parameters themselves */
    /* `rows` and `gradient` are NULL unless the matrix's rows are scattered in the parameters. */
    const size_t *rows; /* [in] row i is at w + rows[i] * ldw */
    float *gradient;    /* [in, out] scratch where the gradient is summed, before it is copied to those rows */
};

/* Whether a matrix that uses these kernels may have its rows scattered in the parameter vector (matrix.rows). That
 * works only in f32 without BLAS, and the products must then use the packed copies. */
static inline bool matrix_allows_rows(const struct bf16_kernels *bf16)
{
    return bf16 == NULL && !gemm_is_blas();
}

/* Allocate the packed copy for one of the products. Failures show in arena_status(). */
void matrix_keep_forward(struct matrix *m, struct arena *arena);
void matrix_keep_backward(struct matrix *m, struct arena *arena);
/* Fills this thread's part of the packed copies. */
void matrix_pack(const struct matrix *m, const float *params, struct share *share);

/* matrix_forward() computes the matrix product g with the weights w as its right operand, and matrix_backward() with
 * w transposed. They supply that operand themselves, and so ignore g.n, g.k, g.b and x.b. The rest of x gives
 * operands that are stored as bf16, and is ignored in f32. */
void matrix_forward(const struct matrix *m, const float *params, struct gemm g, struct bf16_operands x);
void matrix_backward(const struct matrix *m, const float *params, struct gemm g, struct bf16_operands x);

#endif
