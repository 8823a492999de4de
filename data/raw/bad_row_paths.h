/* Finds and updates the file paths in the messages of struct bad_rows (raw.h), which may be stored while their files
 * move. */
#ifndef MTPS_DATA_RAW_BAD_ROW_PATHS_H
#define MTPS_DATA_RAW_BAD_ROW_PATHS_H

#include "data/raw/raw.h"

/* In the message of a bad row, the words before the file and line of a side table's bad value. */
#define BAD_ROW_JOINED_FROM " (joined from "

/* Whether a text of bad_rows.shown names this file as the row's own, or as that of a joined value. */
bool bad_row_is_in(const char *shown, const char *file);
bool bad_row_is_joined_from(const char *shown, const char *file);

/* Replace the path `from` by `to` in the message b->shown[i]: as the bad row's own file, or as that of its joined
 * value. */
void bad_row_move(struct bad_rows *b, size_t i, const char *from, const char *to);
void bad_row_move_joined(struct bad_rows *b, size_t i, const char *from, const char *to);

#endif
