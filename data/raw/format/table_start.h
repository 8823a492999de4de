/* Finds the header line and the delimiter of a CSV file that does not begin as configured. Every
 * reader of the file asks again, so the answer depends only on the file and the configuration. */
#ifndef MTPS_DATA_RAW_FORMAT_TABLE_START_H
#define MTPS_DATA_RAW_FORMAT_TABLE_START_H

#include "data/raw/format/named_columns.h"
#include "data/raw/format/raw_split.h"
#include "data/raw/io/source_lines.h"

/* Finds the real header line and delimiter of a CSV file. *record is the line just read, where the configuration
 * expects the header. If it names no configured column, *record may become a later line, and split->delimiter
 * another one. A setting that the configuration gives explicitly is never overridden, and nothing changes if the
 * file is ambiguous. */
enum status table_start_find(const struct named_columns *named, struct source_lines *lines, struct raw_split *split,
                             struct text *record, struct error *err) MUST_USE;

/* A usual delimiter of the line if it lacks the configured one, or else NULL. */
const char *table_start_other_delimiter(struct text line, const char *configured);

#endif
