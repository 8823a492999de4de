/* Elementwise operations, such as functions, products and gates, from which several kinds of blocks are built. */
#ifndef MTPS_MODEL_BLOCKS_ELEMENTWISE_H
#define MTPS_MODEL_BLOCKS_ELEMENTWISE_H

#include "model/plan/plan.h"

enum column_function { COLUMN_RELU, COLUMN_GELU, COLUMN_SILU, COLUMN_TANH, COLUMN_SIGMOID };
enum column_function column_function_of(enum activation activation);

/* Plans the function f, applied to each column of x. */
struct plan_value plan_function(struct plan *p, enum column_function f, struct plan_value x);

/* How the columns of a factor meet those of x. */
enum factor_spread {
    FACTOR_BY_COLUMN, /* the factor is as wide as x */
    FACTOR_BY_FIELD,  /* the factor has one column for each field of x */
    FACTOR_FOR_ALL    /* the factor has one column */
};

/* Plans the product x * factor * scale. */
struct plan_value plan_multiply(struct plan *p, struct plan_value x, struct plan_value factor,
                                enum factor_spread spread, float scale);

/* The dot product of two values of one width. */
struct plan_value plan_dot(struct plan *p, struct plan_value a, struct plan_value b);

/* How the weights of a gate's last layer are initialised. */
enum gate_start { GATE_GLOROT, GATE_IDENTITY };
#define GATE_START_ROW(type, field)                                                                                    \
    {                                                                                                                  \
        "init", OPTION_ENUM, .def = "glorot", AT(type, field),                                                         \
                             .names = (const char *const[]){"glorot", "identity", NULL},                               \
                             .help = "Initial weights of the last layer. With identity they are 0, so "                \
                                     "every factor is 1, and a hot start that adds the block keeps its "               \
                                     "scores."                                                                         \
    }

struct gate_plan {
    const char *name; /* the prefix of the names of the gate's tensors */
    struct mlp_cfg hidden;
    enum gate_start start;
    enum factor_spread spread; /* whether a factor applies to a column or to a field */
};

/* Plans x * 2 sigmoid(dense layers of `by`). The 2 makes a gate whose layers give 0 pass x as it is. */
struct plan_value plan_gate(struct plan *p, const struct gate_plan *gate, struct plan_value x, struct plan_value by);

#endif
