/* Columns that tell what came before a row (data.counters): how many rows with the same values,
 * or how long ago the last one was.
 *
 * They are made of all rows of a source's files, whatever its `where` says, and of times alone:
 * only rows with an earlier time count, so the order of rows and files does not matter, and rows
 * of the same moment, such as the items of one page, do not see each other. A file named twice
 * counts once. A row without a time, or without one of the values, has no counter and is none to
 * others. One whose time cannot be read is a bad row, and counts for no counter. */
#ifndef MTPS_DATA_RAW_JOIN_RAW_COUNTERS_H
#define MTPS_DATA_RAW_JOIN_RAW_COUNTERS_H

#include "data/raw/raw.h"

struct raw_counters;
/* which: [n] of data->counters. What does not fit data.join_memory goes to temporary files in
 * data.cache, or without that folder in $TMPDIR. */
enum status raw_counters_create(const struct data_cfg *data,
                                const struct source_cfg *source, const size_t *which,
                                size_t n, struct raw_counters **out,
                                struct error *err) MUST_USE;
void raw_counters_destroy(struct raw_counters *c);

/* Where a reader is; {0} at first. Rows are found fastest in their order. */
struct raw_counters_place {
    const char *file;
    size_t at, from, to;
    void *page; /* some rows, from page_first on */
    size_t page_first;
};
void raw_counters_place_close(struct raw_counters_place *place);

enum { COUNTER_TEXT = 48 };
struct raw_counters_row {
    char (*room)[COUNTER_TEXT]; /* [n] the caller's, as are the next two */
    struct text *texts;
    struct raw_field *fields;
    const char *fault; /* why it is a bad row; NULL: it is none */
};
/* Of the row at this file and line. */
enum status raw_counters_get(const struct raw_counters *c,
                             struct raw_counters_place *place, const struct raw_row *row,
                             struct raw_counters_row *out, struct error *err) MUST_USE;

#endif
