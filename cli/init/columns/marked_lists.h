/* Finds lists with an unusual separator, such as 1005^1017^1003. */
#ifndef MTPS_CLI_INIT_COLUMNS_MARKED_LISTS_H
#define MTPS_CLI_INIT_COLUMNS_MARKED_LISTS_H

#include "cli/init/guess.h"

/* Checks whether the sampled values of a column are lists with an unusual separator, such as 1005^1017. If so, it
 * marks the column as a list column and returns true. */
bool marked_lists_take(struct guess_column *c);

#endif
