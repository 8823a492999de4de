/* A quick first read of a delivery's files, before their rows are fully parsed. It gets each row's time, and the
 * group and the event that the row adds to each counter. Only the columns needed for these are read. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_SCAN_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_SCAN_H

#include <stdatomic.h>

#include "common/base/log_clock.h"
#include "common/store/records.h"
#include "data/counters/followed/followed_counts.h"
#include "data/raw/raw.h"

/* Makes a reader of the counters that are computed for rows with these columns. A counter is not
 * computed if the rows have a column of its name. which[data->n_counters] gets the indices of
 * those *n counters. */
enum status scan_reader_create(const struct data_cfg *data, const struct raw_columns *columns, size_t *which, size_t *n,
                               struct counter_reader **out, struct error *err) MUST_USE;

struct row_scan_spec {
    const struct raw_followed *followed;
    bool of_times, of_counters;
    size_t threads;
    const _Atomic bool *cancelled;
};

struct row_scan;
/* Opens a scan of rows. What the spec points to is borrowed. Side tables are read with the first file, if they are
 * needed. Counters that read late events need the event logs to be loaded. */
enum status row_scan_open(const struct row_scan_spec *spec, struct row_scan **out, struct error *err) MUST_USE;
void row_scan_close(struct row_scan *s);

/* Appends a file's rows to lists[n_counters + 1]: each counter's input records (counts.h), and then the doubles of
 * data.time. Bad rows are left out, and a row is left out of each list for which it lacks the key or time. Sets
 * file->end if it is unknown. */
enum status row_scan_file(struct row_scan *s, struct delivery_file *file, struct buffer *lists,
                          struct error *err) MUST_USE;

enum { ROWS_FOR_TIME = 1000 }; /* so many rows are enough to tell when a file begins */

struct file_times {
    struct time_span span, bulk; /* the rows' time span without outliers, and without late rows too (times_bulk()) */
};
/* The times of the first rows of a file, by data.time or else by the first counter's time. They are
 * NaN without these, or if the file cannot be read. Side tables are not read. */
struct file_times scan_file_times(const struct data_cfg *data, const char *path, uint64_t most_rows);

#endif
