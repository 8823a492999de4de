/* The dot products of all pairs of an example's fields, and their gradients. The kernels are compiled
 * once per instruction set, all with the same bits. A pair multiplies as many leading columns as both
 * of its fields have.
 *
 * The kernels first copy an example's fields into scratch space, where zeros pad each field to whole
 * vectors. So a pair is NaN if such a zero meets a value of the wider field that is not finite. */
#ifndef MTPS_MODEL_OPS_PAIRS_KERNELS_H
#define MTPS_MODEL_OPS_PAIRS_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "model/ops/op.h"

/* Each field's vector is padded with zeros to a multiple of so many floats. vec_dot() keeps that many partial sums,
 * so the kernels can add in its order and get its bits. */
enum { PAIRS_PAD = 16 };

/* The columns of one field, such as a feature's embedding. They begin at `col` in the input, and at `padded_col` in
 * the kernels' zero-padded copy of it. */
struct pairs_field {
    size_t width, col, padded_col;
};

/* Where the two fields of a dot product begin in the zero-padded copy of the input, and the padded width of the
 * narrower. */
struct pairs_operands {
    uint32_t a, b, width;
};

struct pairs {
    size_t n_fields;
    struct pairs_field *fields;      /* [n_fields] the columns of each field */
    struct pairs_operands *operands; /* [pairs_count(n_fields)] the two vectors of each dot product */
    size_t narrowest, widest, padded_width;
};

/* Returns the number of pairs. The pair (i, j) with j < i is column pairs_count(i) + j of the result. */
static inline size_t pairs_count(size_t n_fields)
{
    return n_fields * (n_fields - 1) / 2;
}

/* Completes p, whose caller has allocated both arrays and set the width of each field. */
void pairs_lay_out(struct pairs *p);

/* A forward or backward pass over `rows` examples. x has their fields' vectors, and y the dot products of all pairs
 * of fields. `scratch` has p->padded_width floats. */
typedef void pairs_kernel(const struct pairs *p, size_t rows, struct op_rows x, struct op_rows y, float *scratch);

struct pairs_kernels {
    /* Computes the dot products of all pairs of fields, each with the bits of vec_dot(). */
    pairs_kernel *forward;
    /* Computes the gradient of each field's vector. The result has the same bits as calling vec_axpy() once for each
     * other field, in the order of the fields. */
    pairs_kernel *backward;
};

extern const struct pairs_kernels pairs_kernels_avx512, pairs_kernels_avx2, pairs_kernels_neon, pairs_kernels_plain;

/* Returns the fastest kernels that this processor can run. */
const struct pairs_kernels *pairs_kernels_pick(void);

#endif
