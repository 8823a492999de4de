/* Evaluates an expression for a block of rows at once. Each row gets the bits that expr_eval()
 * gives it, because that runs the same machine on a block of one row. */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_BLOCK_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_BLOCK_H

#include "data/feature/expr/expr.h"

enum { EXPR_BLOCK_ROWS = 128 };

/* A number for each row of a block. Both arrays have 8-byte elements, so that a SIMD register holds the same rows of
 * each. */
struct expr_numbers {
    double x[EXPR_BLOCK_ROWS];         /* each row's number: finite, or NaN if it is missing */
    int64_t is_whole[EXPR_BLOCK_ROWS]; /* 1: the row's number is an integer, and not -0; 0: a float */
};

/* Stores v as the number of a row. Returns false if a double would not hold it exactly, or if it is a string. */
static inline bool expr_numbers_set(struct expr_numbers *to, size_t row, const struct value *v)
{
    /* The value is converted by a table lookup and not by a branch, which would be mispredicted when integers and
     * floats alternate at random. */
    const uint64_t exact = UINT64_C(1) << 53;
    const bool is_whole = v->kind == VALUE_INT;
    const double as[] = {[VALUE_MISSING] = __builtin_nan(""), [VALUE_INT] = (double)v->i, [VALUE_FLOAT] = v->f};
    if (v->kind > VALUE_FLOAT) return false;
    to->is_whole[row] = is_whole;
    to->x[row] = as[v->kind];
    return ((uint64_t)v->i + exact) * is_whole <= 2 * exact;
}

/* One thread's memory for evaluating expressions on blocks of rows. */
struct expr_block;
enum status expr_block_create(struct expr_block **out, struct error *err) MUST_USE;
void expr_block_destroy(struct expr_block *b);
/* Returns the block's own scratch, for expr_watch.h, or NULL if the block is NULL. */
struct expr_scratch *expr_block_scratch(struct expr_block *b);

/* Evaluates an expression for the first n rows of columns[expr_n_columns], none of which is read as a string. *out
 * has NaN for a result that is missing or a string, and is valid until the block is used again. An error does not
 * name its row, so callers first ask expr_find_range() whether there can be one. */
enum status expr_eval_block(const struct expr *e, const struct expr_numbers *columns, size_t n, struct expr_block *b,
                            const double **out, struct error *err) MUST_USE;

/* Whether any part of the expression is a text. A time that a function reads from a column does not count. */
bool expr_uses_texts(const struct expr *e);
/* Whether the expression reaches its result without reading a column, as if(1, 2, x) does. */
bool expr_find_constant(const struct expr *e, struct expr_scratch *scratch, struct value *out);

struct expr_range {
    double low, high;
};
/* Gives a range that holds every result for columns[expr_n_columns] within these ranges. It is infinite if
 * the expression works on texts, and only then can a row make it fail. */
enum status expr_find_range(const struct expr *e, const struct expr_range *columns, struct expr_range *out,
                            struct error *err) MUST_USE;

#endif
