/* Rows of a Parquet file as JSON Lines, by a program that can read it: python3 (or what
 * MTPS_PYTHON names) with pyarrow or duckdb, or the program duckdb. All write the same text. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_PARQUET_H
#define MTPS_DATA_RAW_CONVERT_RAW_PARQUET_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

/* Do the first n bytes of a file say that it is one? */
bool raw_parquet_knows(const char *head, size_t n);

/* name: for messages. path: where the file is. take: gets the text (raw_command.h). ST_NOINPUT
 * with what to install when none of the programs is there. */
enum status raw_parquet_read(const char *name, const char *path,
                             enum status (*take)(void *arg, const char *bytes, size_t n,
                                                 struct error *err),
                             void *arg, struct error *err) MUST_USE;

/* parquet.py, which goes with the program. */
extern const unsigned char parquet_py[];
extern const size_t parquet_py_bytes;

#endif
