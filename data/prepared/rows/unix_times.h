/* Evaluates an expression of one column for all values of a page at once, if they are Unix times.
 * Splits by time and the clock of a log read such a column, and nearly every row has another value in it. */
#ifndef MTPS_DATA_PREPARED_ROWS_UNIX_TIMES_H
#define MTPS_DATA_PREPARED_ROWS_UNIX_TIMES_H

#include "data/feature/expr/expr.h"
#include "data/prepared/rows/page.h"

/* Evaluates an expression on a page's Unix times. One thread uses it at a time. */
struct unix_times;

/* Creates an evaluator, which borrows the expression. *out is NULL if that reads several columns or works on texts.
 * Destroy the result also after a failure. */
enum status unix_times_create(const struct expr *e, size_t most_values, struct unix_times **out,
                              struct error *err) MUST_USE;
void unix_times_destroy(struct unix_times *u);
/* Returns the evaluator's scratch, for expr_watch.h. Both `u` and the result may be NULL. */
struct expr_scratch *unix_times_scratch(struct unix_times *u);

/* Evaluates the expression for each distinct text of the column, by dictionary code, with NaN for a missing one. The
 * array is valid until the next call. NULL means that the caller must evaluate these values one by one. */
const double *unix_times_evaluate(struct unix_times *u, const struct column *c);

#endif
