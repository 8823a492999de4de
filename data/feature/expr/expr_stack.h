/* The stack on which expr_eval.c evaluates an expression for a block of rows at once.
 *
 * A level of the stack has a value for each row, either in *lanes*, which are doubles for vector code, or in
 * *cells*, which hold any value. It is converted when an instruction needs the other form.
 *
 * Functions such as if() jump, but only forward. A row that takes a jump is inactive until the other rows have come
 * to its target, and its value waits in its cell. Vector code computes the lanes of inactive rows too, but nobody
 * reads them. */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_STACK_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_STACK_H

#include "data/feature/expr/expr_vector.h"

struct expr_block {
    size_t n;                        /* rows */
    size_t depth, max_depth, stride; /* stack levels: in use now, at most, and allotted to each row */
    struct expr_lanes *lanes;        /* [max_depth] each stack level as doubles, for vector code */
    struct expr_cell *cells;         /* [1 + n * stride] each row's stack, after one unused cell */
    bool is_in_lanes[EXPR_STACK];
    size_t n_active; /* rows that are not waiting at a jump's target */
    uint32_t active[EXPR_BLOCK_ROWS];
    uint32_t resumes_at[EXPR_BLOCK_ROWS]; /* the instruction to which each row has jumped ahead, if any */
    uint32_t next_target;                 /* the earliest instruction to which a row has jumped ahead, or UINT32_MAX */
    uint32_t done;                        /* an instruction to skip, since it ran together with the one before */
    bool has_jumped;                      /* some row jumped: reset `active` and `resumes_at` */
    struct expr_scratch *scratch;
};

/* Begins an evaluation of n rows. */
enum status expr_stack_open(struct expr_block *b, const struct expr *e, size_t n, struct error *err) MUST_USE;

/* Tries to run instruction `at` of an expression for a whole block of rows with SIMD code. Rows that have jumped
 * ahead to this instruction become active again first. If SIMD code cannot run it, the result is false, and the
 * arguments are in b->cells. The caller must then run it for each active row, setting resumes_at for a row that
 * jumps, and call expr_stack_end(). */
bool expr_stack_begin(struct expr_block *b, const struct expr *e, uint32_t at,
                      const struct expr_numbers *columns) MUST_USE;
void expr_stack_end(struct expr_block *b, const struct expr *e, uint32_t at);

static inline struct expr_cell *expr_stack_top(const struct expr_block *b, size_t row)
{
    return b->cells + row * b->stride + b->depth;
}

/* Returns the result of each row. Call it after the last instruction. */
const double *expr_stack_results(struct expr_block *b, const struct expr *e);

#endif
