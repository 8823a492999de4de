/* A task's loss that the user has written as an expression, and its derivative by the logit.
 *
 * The formula is the expression's code (data/feature/expr/expr_code.h) over doubles. It is run on
 * values together with their derivatives. It uses only IEEE arithmetic and common/math/fmath.h, so
 * its bits are the same on any processor. model/assemble/loss_expression.h makes it. */
#ifndef MTPS_MODEL_TRAIN_LOSS_FORMULA_H
#define MTPS_MODEL_TRAIN_LOSS_FORMULA_H

#include "data/feature/expr/expr_code.h"

enum loss_variable { LOSS_LABEL, LOSS_PREDICTION, LOSS_LOGIT, N_LOSS_VARIABLES };

struct loss_step {
    enum expr_op op;
    size_t n_args; /* of OP_IN and OP_NOT_IN: the length of the list */
    size_t arg;    /* the index of a variable, a constant, a list of constants or a jump's target */
};

struct loss_formula {
    const struct loss_step *steps;
    size_t n_steps;
    const double *constants;
    size_t n_constants;
};

/* Copies a formula into the arena, in which a failure shows. NULL stays NULL. */
const struct loss_formula *loss_formula_copy(struct arena *a, const struct loss_formula *f);

/* Returns the loss of a row with logit z, and its derivative in *dz. `kind` selects the link function from z to the
 * prediction. The label is in the user's unit; for a completion task it is the watched fraction of the duration. The
 * result is not finite if the formula leaves a function's domain, as with the log of a negative number. */
double loss_formula_value(const struct loss_formula *f, enum loss_kind kind, double z, double label, double *dz);

#endif
