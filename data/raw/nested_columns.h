/* Lets --keep name a whole struct or map of Parquet files. A source's columns have only the members of those. */
#ifndef MTPS_DATA_RAW_NESTED_COLUMNS_H
#define MTPS_DATA_RAW_NESTED_COLUMNS_H

#include "data/feature/schema.h"

/* Appends to `columns` those of the n names that it lacks, and that are structs or maps of the source. It skips the
 * names that are marked in `is_optional`, which may be NULL. If no name is lacking, no file is opened. */
enum status nested_columns_add(const struct source_cfg *source, const char *const *names, const bool *is_optional,
                               size_t n, struct raw_columns *columns, struct error *err) MUST_USE;

#endif
