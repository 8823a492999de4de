/* Text files as a kind of file: csv, tsv, slot text, JSON Lines and the sparse formats,
 * compressed or not, and whatever is converted to them. */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_TEXT_ROWS_H
#define MTPS_DATA_RAW_FORMAT_RAW_TEXT_ROWS_H

#include "data/raw/raw_kind.h"

extern const struct raw_kind raw_text_kind;

/* Returns the parser of an instance that reads slot text, or NULL. */
struct raw_slot *raw_text_rows_slot(void *self);
/* Returns the delimiter of the file that an instance for CSV or TSV has begun, which it may have detected. */
const char *raw_text_rows_delimiter(const void *self);

#endif
