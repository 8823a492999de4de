/* Columns computed from earlier rows (data.counters): the number of rows with the same
 * values, or the time since the last of them.
 *
 * All rows of a source's files count, whatever its `where` says. Only rows with a
 * strictly earlier time count, so the order of rows and files does not matter, and
 * rows with the same time, such as the items of one page, do not see each other. A
 * file listed twice counts once. A row without a time or without one of the values
 * gets no counter and is not counted. A row whose time cannot be parsed is a bad row. */
#ifndef MTPS_DATA_RAW_JOIN_RAW_COUNTERS_H
#define MTPS_DATA_RAW_JOIN_RAW_COUNTERS_H

#include "data/raw/raw_range.h"

struct raw_counters;
struct raw_counters_spec {
    const struct data_cfg *data;
    const struct source_cfg *source;
    const size_t *which; /* [n] indices into data->counters */
    size_t n;
};
/* Computes the counters of the rows in this member's ranges. Collective; `cut` is as in
 * raw_count(). Whatever exceeds data.join_memory spills to temporary files in data.cache, or
 * in $TMPDIR if that folder is not writable. */
enum status raw_counters_create(const struct raw_counters_spec *spec,
                                const struct raw_assignment *assignment, bool *cut,
                                struct raw_counters **out, struct error *err) MUST_USE;
/* The same in one process, for readers of whole files. */
enum status raw_counters_of_files(const struct raw_counters_spec *spec,
                                  struct raw_counters **out, struct error *err) MUST_USE;
void raw_counters_destroy(struct raw_counters *c);

/* One reader's position, zeroed at first. Looking rows up in file order is fastest. */
struct raw_counters_cursor {
    const char *file;
    uint64_t begin; /* of the range */
    size_t at, from, to;
    void *page; /* cached rows, from page_first on */
    size_t page_first;
};
void raw_counters_cursor_close(struct raw_counters_cursor *cursor);

enum { COUNTER_TEXT = 48 };
struct raw_counters_row {
    char (*digits)[COUNTER_TEXT]; /* [n] the caller allocates these three */
    struct text *texts;
    struct raw_field *fields;
    const char *fault; /* why the row is bad, or NULL */
};
/* Sets counter i of a row; NaN is missing. */
void raw_counters_set(struct raw_counters_row *row, size_t i, double value);
/* Gives the counters of the row at row->file, row->range and row->line. */
enum status raw_counters_get(const struct raw_counters *c,
                             struct raw_counters_cursor *cursor,
                             const struct raw_row *row, struct raw_counters_row *out,
                             struct error *err) MUST_USE;

#endif
