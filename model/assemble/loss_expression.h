/* From tasks.TASK.loss_expression to the formula that training runs. */
#ifndef MTPS_MODEL_ASSEMBLE_LOSS_EXPRESSION_H
#define MTPS_MODEL_ASSEMBLE_LOSS_EXPRESSION_H

#include "model/train/loss_formula.h"

/* Compiles the task's loss_expression into a formula in the arena; NULL if the task has none. ST_USAGE, with the
 * position in the configuration, if the expression names a column or has no derivative to learn from. */
enum status assemble_loss(struct arena *a, const struct task_cfg *task, const struct loss_formula **out,
                          struct error *err) MUST_USE;

#endif
