/* The paths in a ledger of bad rows (raw.h), for ledgers that are stored while their files move. */
#ifndef MTPS_DATA_RAW_BAD_ROW_PATHS_H
#define MTPS_DATA_RAW_BAD_ROW_PATHS_H

#include "data/raw/raw.h"

/* In the text of a bad row, the words before the place of a side table's bad value. */
#define BAD_ROW_JOINED_FROM " (joined from "

/* Whether a text of bad_rows.shown names this file as the row's own, or as that of a joined value. */
bool bad_row_is_in(const char *shown, const char *file);
bool bad_row_is_joined_from(const char *shown, const char *file);

/* Replace the row's own file, or that of its joined value, in shown[i] by `to`, if it is `from`. */
void bad_row_move(struct bad_rows *b, size_t i, const char *from, const char *to);
void bad_row_move_joined(struct bad_rows *b, size_t i, const char *from, const char *to);

#endif
