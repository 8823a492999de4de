/* Rows of a Parquet file as JSON Lines, by a program that can read it: python3 (or what
 * MTPS_PYTHON names) with pyarrow or duckdb, or the program duckdb. All write the same text. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_PARQUET_H
#define MTPS_DATA_RAW_CONVERT_RAW_PARQUET_H

#include <stdbool.h>
#include <stddef.h>

#include "data/raw/convert/raw_command.h"

/* Do the first n bytes of a file say that it is one? */
bool raw_parquet_has_magic(const char *head, size_t n);

/* Sends the text of the file at path to sink; name is for messages. ST_NOINPUT, with a
 * hint on what to install, if none of the programs is available. */
enum status raw_parquet_read(const char *name, const char *path, raw_sink *sink,
                             void *arg, struct error *err) MUST_USE;

/* parquet.py, which goes with the program. */
extern const unsigned char parquet_py[];
extern const size_t parquet_py_bytes;

#endif
