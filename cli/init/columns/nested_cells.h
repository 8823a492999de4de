/* Finds columns that hold lists or vectors in a form that no feature reads, such as lists of objects and the
 * sparse vectors of Spark. As ids they would teach nothing. */
#ifndef MTPS_CLI_INIT_COLUMNS_NESTED_CELLS_H
#define MTPS_CLI_INIT_COLUMNS_NESTED_CELLS_H

#include "cli/init/guess.h"

/* Leaves the column out, and returns true, if it holds lists or vectors that no feature can read. */
bool nested_cells_take(struct guess *g, struct guess_column *c);
/* Gives ST_DATA if nested_cells_take() has left the column out. The hint ends with the `alternative` to converting
 * it. */
enum status nested_cells_refuse(const struct guess_column *c, const char *alternative, struct error *err) MUST_USE;

#endif
