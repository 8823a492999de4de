/* A compiled score: postfix steps on a stack of doubles, without jumps. It is read by
 * ranking_compute.c and by the ONNX export. */
#ifndef MTPS_DATA_FEATURE_RANKING_RANKING_PROGRAM_H
#define MTPS_DATA_FEATURE_RANKING_RANKING_PROGRAM_H

#include "data/feature/expr/expr_code.h"
#include "data/feature/ranking/ranking.h"

enum ranking_step_kind {
    RANKING_CONSTANT,
    RANKING_TASK,
    RANKING_PARAM,
    RANKING_TERM,
    RANKING_OPERATION /* replaces the topmost n_args values with its result */
};

/* One step of a compiled score. The operations are those on numbers, from OP_AND to OP_IS_MISSING, and OP_IF and
 * OP_COALESCE, whose arguments have all been computed. OP_MIN, OP_MAX and OP_COALESCE take two arguments. OP_IN and
 * OP_NOT_IN compare one argument with a list. */
struct ranking_step {
    enum ranking_step_kind kind;
    size_t index; /* which task, parameter or entry of ranking.terms the step pushes */
    double constant;
    enum expr_op op;
    size_t n_args;
    const double *list; /* [n_list] */
    size_t n_list;
};

struct ranking_program {
    struct expr *expr; /* the score's parsed formula; ranking.terms borrows its constants */
    struct ranking_step *steps;
    size_t n_steps;
    size_t depth; /* most values on the stack */
};

#endif
