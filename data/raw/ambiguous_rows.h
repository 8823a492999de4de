/* Finds the bad rows that have a number such as 3,456, whose comma may separate thousands. Those are the largest
 * values of their column, so a new training must not skip them. A ledger that has any always shows one. */
#ifndef MTPS_DATA_RAW_AMBIGUOUS_ROWS_H
#define MTPS_DATA_RAW_AMBIGUOUS_ROWS_H

#include "data/raw/raw.h"

/* Whether a text of bad_rows.shown is about such a row. The error of bad_rows_refuse_ambiguous() is such a text. */
bool bad_row_is_ambiguous(const char *shown);

/* Gives ST_DATA if the ledger has such a row. */
enum status bad_rows_refuse_ambiguous(const struct bad_rows *b, struct error *err) MUST_USE;

#endif
