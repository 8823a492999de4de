/* Finds the columns whose values are wrapped in lists of one (data/feature/wrapped_values.h), so
 * that the draft treats them as the plain values that training will read. */
#ifndef MTPS_CLI_INIT_COLUMNS_WRAPPED_COLUMNS_H
#define MTPS_CLI_INIT_COLUMNS_WRAPPED_COLUMNS_H

#include "cli/init/guess_impl.h"

/* Finds the columns whose values are lists of one, makes the readers unwrap them, and renews their statistics. It
 * reads no row unless the statistics show such a column. */
enum status wrapped_columns_find(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

/* Whether the draft must ask for values to be unwrapped from lists of one. */
bool wrapped_columns_exist(const struct guess *g);

/* Whether most cells of a list column hold a single number with a fraction, such as [12.7]. It is asked of columns
 * that are not unwrapped into plain values. */
bool wrapped_columns_has_numbers(const struct guess_column *c);

#endif
