/* The operations of expressions on many doubles, with vector instructions. A missing value is NaN, and
 * so is every result that would not be finite. The bits do not depend on the processor. */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_VECTOR_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_VECTOR_H

#include <float.h>

#include "data/feature/expr/expr_block.h"
#include "data/feature/expr/expr_code.h"

ALWAYS_INLINE double expr_finite_or_missing(double x)
{
    return fabs(x) <= DBL_MAX ? x : (double)NAN;
}

/* Replaces x[n] by the results of OP_NOT, OP_NEG, OP_IS_MISSING or a function of one number. */
void expr_vector_unary(enum expr_op op, size_t n, double *x);
/* Applies an operation with two or three arguments to n rows: x[i] = op(x[i], y[i]). OP_CLIP and OP_IF take z[i] as
 * their third argument. OP_MIN, OP_MAX and OP_COALESCE take just two here. The arrays do not overlap. */
void expr_vector_apply(enum expr_op op, size_t n, double *x, const double *y, const double *z);

/* One level of an expression's stack, with a number for each row of a block. */
struct expr_lanes {
    struct expr_numbers v;
    bool has_whole; /* some numbers may be integers, as v.is_whole says; if false, none is, and v.is_whole is invalid */
};
/* Applies one of the operations from OP_AND to OP_IS_MISSING (enum expr_op) to n rows of args[n_args], and leaves
 * the results in args[0]. If a result may be an integer too large to be exact in a double, it changes no value and
 * returns false. */
bool expr_vector_operate(enum expr_op op, struct expr_lanes *args, size_t n_args, size_t n) MUST_USE;
/* Gives n rows the same number. */
void expr_vector_fill(struct expr_lanes *to, size_t n, double x, bool is_whole);
/* Sets the missing values among n rows to x. */
void expr_vector_fill_missing(struct expr_lanes *to, size_t n, double x, bool is_whole);

#endif
