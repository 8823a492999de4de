/* Numbers that are written with a currency or a percent sign. Drafts and short files read a column whose amounts all
 * have one currency sign through strip_currency(), and warn of the others, which become ids. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_CURRENCY_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_CURRENCY_H

#include "cli/init/guess_impl.h"

/* Counts a value that is no plain number, if it has such a sign. */
void guess_currency_add(struct guess *g, struct guess_profile *p, struct text t);

/* Sets `stripped` in the columns whose amounts all have one currency sign. Returns true if there is a new one, whose
 * values must then be sampled again. */
bool guess_currency_strip(struct guess *g);

/* Whether a stripped column has amounts such as 1,299, which only data.decimal can turn into numbers. */
bool guess_currency_needs_sign(const struct guess *g, const struct guess_column *c);

/* Returns the warning for a column that is not read as numeric because its values have a currency or percent sign;
 * or NULL. */
const char *guess_currency_warning(struct guess *g, const struct guess_column *c);

#endif
