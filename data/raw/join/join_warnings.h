/* Logs a warning about a side table that gives the rows little or nothing. */
#ifndef MTPS_DATA_RAW_JOIN_JOIN_WARNINGS_H
#define MTPS_DATA_RAW_JOIN_JOIN_WARNINGS_H

#include "common/config/settings.h"

/* Warns if the side table is empty, or if fewer than 1 % of n_rows rows have a match in it.
 * `what` names those rows, such as "data.train". */
void join_warn_unmatched(const struct join_cfg *join, uint64_t n_matched, uint64_t n_rows,
                         const char *what);

#endif
