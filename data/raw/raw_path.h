/* Partition columns in folder names, as Hive, Spark and pandas write them:
 *
 *   logs/dt=2026-01-05/hour=3/part-0.csv    dt is 2026-01-05 and hour is 3 in every row
 *
 * %XX is an escaped byte, and __HIVE_DEFAULT_PARTITION__ is a missing value. If two
 * folders have the same column, the inner one wins. */
#ifndef MTPS_DATA_RAW_PATH_H
#define MTPS_DATA_RAW_PATH_H

#include "data/raw/raw_reader.h"

enum { RAW_PATH_TEXT = 4096 }; /* bytes that hold any name or value from a path */

enum status raw_path_names(const char *file, struct raw_names *out, struct error *err) MUST_USE;
/* Copies a column's value into the buffer and returns its length; -1 if it is missing. */
int raw_path_value(const char *file, const char *name, char buffer[RAW_PATH_TEXT]);

/* The requested columns whose values come from folder names such as dt=2026-01-05, because the files lack them. */
struct raw_path_columns;
/* Divides the wanted columns between the paths and the parser. *parser gets those that remain to be parsed; it
 * borrows from want and *out. *out is NULL if no requested name occurs in a path. */
enum status raw_path_split(const struct raw_wanted *want, const char *const *files, size_t n, struct raw_wanted *parser,
                           struct raw_path_columns **out, struct error *err) MUST_USE;
/* Copies p, which may be NULL, for another thread. p must outlive the copy. */
enum status raw_path_share(const struct raw_path_columns *p, struct raw_path_columns **out, struct error *err) MUST_USE;
void raw_path_close(struct raw_path_columns *p);
/* Sets the file of the following rows. */
void raw_path_begin(struct raw_path_columns *p, const char *file);
/* Merges the parsed fields of a row with the values from the path. */
void raw_path_row(struct raw_path_columns *p, const struct raw_field *parsed);
const struct raw_field *raw_path_fields(const struct raw_path_columns *p);
/* Returns the parser's index of requested column i; SIZE_MAX if it comes from the
 * path. */
size_t raw_path_index(const struct raw_path_columns *p, size_t i);

#endif
