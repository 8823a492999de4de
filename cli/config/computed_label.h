/* For a task without a written loss, finds out whether its label's expression gives a quantity, as `watch_ms / 1000`
 * does. A few values outside 0 to 1 leave the task binary, because training skips their rows as bad rows. */
#ifndef MTPS_CLI_CONFIG_COMPUTED_LABEL_H
#define MTPS_CLI_CONFIG_COMPUTED_LABEL_H

#include "cli/init/guess_impl.h"
#include "data/raw/raw.h"

/* Evaluates the task's label expression on a sample of rows, to find out whether it is a regression label. If so,
 * *out is a column of `g` with the expression and the statistics of its values. *out is NULL for a binary label, for
 * a label that reads a counter, and for an invalid expression, which training will report.
 *
 * `g` must have the run's data settings and no columns yet. `sample` says how to read the rows. */
enum status computed_label_sample(struct guess *g, const struct raw_columns *columns, const struct task_cfg *t,
                                  struct row_sample sample, const struct guess_column **out,
                                  struct error *err) MUST_USE;

#endif
