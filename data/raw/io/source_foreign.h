/* Recognises archives and binary formats that mtps does not read. Parsed as text, they would
 * give misleading errors, or in the case of tar, rows of several files mixed together. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_FOREIGN_H
#define MTPS_DATA_RAW_IO_SOURCE_FOREIGN_H

#include <stddef.h>

#include "common/base/status.h"

/* The hint of an error about a binary file whose format is not recognised. */
#define SOURCE_FOREIGN_BINARY_HINT                                                                                     \
    "the file contains binary data, but mtps reads text that is plain or compressed "                                  \
    "with gz, zst, lz4, xz or bz2; for UTF-16 without a byte order mark set "                                          \
    "data.encoding: utf-16, and for another format set data.command to a program that "                                \
    "prints its rows"

/* Refuses a file of a known foreign format with ST_DATA, which names the format and says how to read it. `head` is
 * its first n bytes after decompression. */
enum status source_foreign_check(const char *path, const char *head, size_t n, struct error *err) MUST_USE;

#endif
