/* The reader (raw_kind.h) of text files: csv, tsv, slot text, JSON Lines and the sparse formats, compressed or not,
 * and whatever is converted to them. */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_TEXT_ROWS_H
#define MTPS_DATA_RAW_FORMAT_RAW_TEXT_ROWS_H

#include "data/raw/raw_kind.h"

extern const struct raw_kind raw_text_kind;

/* Returns the parser of a raw_text_kind reader that reads the slot format, or NULL. */
struct raw_slot *raw_text_rows_slot(void *self);
/* Returns the delimiter of the CSV or TSV file that a raw_text_kind reader has begun, which it may have detected. */
const char *raw_text_rows_delimiter(const void *self);

#endif
