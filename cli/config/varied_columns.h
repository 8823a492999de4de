/* The columns whose hash chooses a share of test rows.
 *
 * Other columns, or the same ones in another order, would give other test rows, and an earlier model
 * has learnt most of those. So only the first rows of data.train decide. The choice then stays as the
 * log grows, and it ignores the filter, the features and the tasks, so that all variants of a
 * comparison get the same rows. */
#ifndef MTPS_CLI_CONFIG_VARIED_COLUMNS_H
#define MTPS_CLI_CONFIG_VARIED_COLUMNS_H

#include "data/raw/raw.h"

enum { VARIED_MOST_COLUMNS = 6 };

struct varied_columns {
    const char *names[VARIED_MOST_COLUMNS]; /* [n] borrowed; the one with the most distinct values first */
    size_t n;                               /* 0 if the rows are too alike for a hash to split off the wanted share */
};

/* Chooses the columns to hash among `columns`, which are those of data.train. */
enum status varied_columns_find(const struct data_cfg *data, const struct raw_columns *columns,
                                struct varied_columns *out, struct error *err) MUST_USE;

#endif
