/* Chooses the columns whose values are hashed to split off a random share of the rows for testing.
 *
 * The choice must be stable: other columns, or another order, would select other test rows, most of which an earlier
 * model has learnt. So it depends only on the first rows of data.train, which stay as the log grows. It ignores the
 * filter, the features and the tasks, so that all variants of a comparison get the same test rows. */
#ifndef MTPS_CLI_CONFIG_VARIED_COLUMNS_H
#define MTPS_CLI_CONFIG_VARIED_COLUMNS_H

#include "data/raw/raw.h"

enum { VARIED_MOST_COLUMNS = 6 };

struct varied_columns {
    const char *names[VARIED_MOST_COLUMNS]; /* [n] borrowed; the one with the most distinct values first */
    size_t n; /* the number of columns to hash; 0 if too many rows have equal values to be split by a hash */
};

/* Chooses the columns to hash among `columns`, which are those of data.train. */
enum status varied_columns_find(const struct data_cfg *data, const struct raw_columns *columns,
                                struct varied_columns *out, struct error *err) MUST_USE;

#endif
