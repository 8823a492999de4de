/* The times and counter inputs of the delivery that is being read, which are scanned file by file before its rows
 * are parsed. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H

#include "common/store/records.h"
#include "data/prepared/follow/joins/scan.h"
#include "data/raw/join/stretches.h"

/* The times of a delivery's rows, and what the rows add to each counter. A zeroed struct has no files. */
struct delivery {
    size_t n_files, n_lists; /* a list for each counter, then one for data.time */
    struct buffer *lists;    /* [n_lists] counter inputs and times from row_scan_file(), of all files end to end */
    size_t *ends;            /* [n_files, n_lists] where each file's bytes end in `lists` */
    bool *taken;             /* [n_files] set by the caller: the file has given rows to some pass */
    double arrival;          /* Unix time at which the delivery's last file appeared */
    /* The rows' times, by data.time. */
    struct time_span span; /* the times of the rows, without outliers */
    struct time_span bulk; /* `span` without its tails of late rows (times_bulk()) */
    double most_until;     /* the latest time to wait for events of: span.last, or later if many rows are */
    struct time_stretches stretches;
    uint64_t n_far; /* rows whose times are so far from the others that they count as wrong */
    struct arena arena;
};
void delivery_close(struct delivery *d);

/* Reads only the time and the counters' inputs of each row of a delivery's files, into `d`. If a file's `end`, the
 * row at which it ends, is unknown, it is set. A file that cannot be read counts as empty, and parsing reports the
 * error later. With `scan` NULL, all files count as empty. */
enum status delivery_scan(struct delivery *d, struct delivery_files files, size_t n_counters, struct row_scan *scan,
                          struct error *err) MUST_USE;
/* Reads the counter inputs of the files, if delivery_scan() has left those out. */
enum status delivery_scan_counters(struct delivery *d, struct delivery_files files, struct row_scan *scan,
                                   struct error *err) MUST_USE;
/* Drops the scanned times and counter inputs of the files that have given no rows to a pass. */
void delivery_keep_taken(struct delivery *d);
/* Returns the data.time of the delivery's rows. The delivery owns the list. */
struct time_list delivery_times(const struct delivery *d);

#endif
