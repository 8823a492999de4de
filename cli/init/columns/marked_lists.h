/* Finds lists with an unusual separator, such as 1005^1017^1003. */
#ifndef MTPS_CLI_INIT_COLUMNS_MARKED_LISTS_H
#define MTPS_CLI_INIT_COLUMNS_MARKED_LISTS_H

#include "cli/init/guess.h"

/* Makes the column a list, and returns true, if its first distinct values have an unusual separator. */
bool marked_lists_take(struct guess_column *c);

#endif
