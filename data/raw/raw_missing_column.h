/* What a person needs to know when a column is not found: which columns the file has, and
 * what its first lines look like when they are not what the configuration says. */
#ifndef MTPS_DATA_RAW_RAW_MISSING_COLUMN_H
#define MTPS_DATA_RAW_RAW_MISSING_COLUMN_H

#include "common/config/settings.h"
#include "data/feature/schema.h"

/* Fills found and cause of c from the source's first file, of which c names the columns. What
 * cannot be said is empty; ST_NOMEM alone is an error. */
enum status raw_head_describe(const struct source_cfg *source, struct raw_columns *c,
                              struct error *err) MUST_USE;

#endif
