/* Numbers that are written with a currency or a percent sign. mtps reads them as texts, so a price
 * becomes an id. Drafts and short files warn of that. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_CURRENCY_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_CURRENCY_H

#include "cli/init/guess_impl.h"

/* Whether the text is such as $12, -$1,299.00, 12 %, 12,50 € or USD 12. */
bool guess_has_currency(struct text t);

/* Returns the warning for a column that is not read as numeric because its values have a currency or percent sign;
 * or NULL. */
const char *guess_currency_warning(struct guess *g, const struct guess_column *c);

#endif
