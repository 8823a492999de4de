/* A folder of vectors has a file for each embedding table, whose name is that of the table:
 *
 *   user_id.parquet   item.csv.gz   wide/item.parquet   own_dim/like/item.parquet   author/part-00000.parquet
 *
 * A name's '%', and any '/' or leading '.' that is its own, are written as %25, %2F and %2E. Files with other
 * endings are no tables. One file may stand for a folder that has only this file. */
#ifndef MTPS_DATA_RAW_LISTING_VECTOR_FILES_H
#define MTPS_DATA_RAW_LISTING_VECTOR_FILES_H

#include <stdbool.h>

#include "common/base/mem.h"
#include "common/base/status.h"

/* The vectors of one table. The path may also be a folder of parts. */
struct table_file {
    const char *table, *path;
};

/* `is_readable` is false for another program's format, such as .npy. file.table is NULL if memory has run out. */
typedef enum status vector_file_visitor(void *arg, struct table_file file, bool is_readable, struct error *err);
/* Visits the files of a folder of vectors, whose names are kept in `arena`. A run directory has none. */
enum status vector_files_visit(const char *path, struct arena *arena, vector_file_visitor *visit, void *arg,
                               struct error *err) MUST_USE;

/* Whether hot_start.exclude lists this table. */
struct hot_start_cfg;
bool vector_files_is_excluded(const struct hot_start_cfg *h, const char *table);
/* Whether this table's file is never loaded, because it is excluded, and no rename can give it to another table. */
bool vector_files_is_unused(const struct hot_start_cfg *h, const char *table);

/* Whether the name ends like a file of vectors that mtps can read. */
bool vector_files_can_read(const char *name);

#endif
