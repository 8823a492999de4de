/* A text as one field of a CSV or TSV line (RFC 4180). */
#ifndef MTPS_BASE_TEXT_CSV_QUOTE_H
#define MTPS_BASE_TEXT_CSV_QUOTE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/text/text.h"

enum csv_quote_mode {
    /* For programs: the field reads back as the same bytes. */
    CSV_QUOTE_EXACT,
    /* For programs and spreadsheets: a field that csv_could_run() gets an apostrophe in front. Ids such as -5, -aB_x
     * and @ann stay. */
    CSV_QUOTE_SAFE,
    /* For spreadsheets, which run a cell as a formula if it begins with =, +, -, @, a tab
     * or a CR. Such a field gets an apostrophe in front, unless it is a negative number. */
    CSV_QUOTE_NO_FORMULA,
};

/* Hands the field to put(), in several calls. It is in double quotes only if it contains
 * the separator, a double quote or a line end. */
void csv_quote(struct text t, char separator, enum csv_quote_mode mode,
               void (*put)(void *arg, const char *bytes, size_t n), void *arg);

/* Whether a spreadsheet could run the text: it begins with =, or with +, - or @ and calls something. Apostrophes
 * before that do not count, so that csv_unescape() can tell an added one. */
bool csv_could_run(struct text t);
/* Removes the apostrophe that CSV_QUOTE_SAFE has added. */
struct text csv_unescape(struct text t);

#endif
