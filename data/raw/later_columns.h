/* Finds the columns of tasks and features that a source's first file lacks (data/feature/task_columns.h). */
#ifndef MTPS_DATA_RAW_LATER_COLUMNS_H
#define MTPS_DATA_RAW_LATER_COLUMNS_H

#include "data/feature/schema.h"

/* Appends to `columns` those that the first file lacks but other files of the source have, and
 * data.optional_columns. They are marked COLUMN_OF_PATH, like partition columns, which the first file's header lacks
 * too. No file is opened if no column is lacking. The search begins with the last file, and covers up to 1,000
 * evenly spaced ones. A file that cannot be read is passed over, because its reader reports it. */
enum status later_columns_add(const struct source_cfg *source, struct raw_columns *columns, struct error *err) MUST_USE;

#endif
