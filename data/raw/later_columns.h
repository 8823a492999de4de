/* Finds the columns of tasks and features that a source's first file lacks (data/feature/task_columns.h). */
#ifndef MTPS_DATA_RAW_LATER_COLUMNS_H
#define MTPS_DATA_RAW_LATER_COLUMNS_H

#include "data/feature/schema.h"

/* `columns` has the columns of the source's first file. This appends data.optional_columns, and the columns that
 * tasks or features need and only other files have. They are marked COLUMN_OF_PATH, the mark for columns that are
 * not in the first file's header.
 *
 * If no needed column is lacking, no file is opened. Otherwise it searches the headers of up to 1,000 evenly spaced
 * files, from the last one on. It skips unreadable files, which are reported when their rows are read. */
enum status later_columns_add(const struct source_cfg *source, struct raw_columns *columns, struct error *err) MUST_USE;

#endif
