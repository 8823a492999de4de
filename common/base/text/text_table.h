/* A table for people, with aligned columns. A zeroed struct is an empty table:
 *
 *   text_table_row(&t);
 *   text_table_cell(&t, "%s", name);
 *   text_table_cell(&t, "%.4f", auc);
 *
 * The first row has the headings, and the first column names the rows. A row may lack its
 * last cells. Nothing is cut off: columns that do not fit continue in another block, which
 * repeats the names, and a cell that is too wide continues on the next line. Control
 * characters are escaped. A table that memory did not suffice for prints a line that says so. */
#ifndef MTPS_BASE_TEXT_TEXT_TABLE_H
#define MTPS_BASE_TEXT_TEXT_TABLE_H

#include <stdint.h>
#include <stdio.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"

struct text_table {
    size_t width;        /* the longest line; 0: TERMINAL_TEXT_COLUMNS, or a narrower terminal's */
    uint64_t left;       /* bit i aligns column i to the left, as column 0 always is */
    struct buffer cells; /* a line end begins each row, and a tab each cell */
};

void text_table_row(struct text_table *t);
void text_table_cell(struct text_table *t, const char *fmt, ...) PRINTF_LIKE(2, 3);

void text_table_print(const struct text_table *t, FILE *out);
void text_table_log(const struct text_table *t, enum log_level level, const char *topic);

/* Frees the cells. The table is empty afterwards, and can be filled again. */
void text_table_free(struct text_table *t);

#endif
