/* What has been scanned of the delivery that is being read, file by file. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H

#include "common/store/records.h"
#include "data/prepared/follow/joins/scan.h"
#include "data/raw/join/stretches.h"

/* The scanned times and counter rows of a delivery. A zeroed struct has no files. */
struct delivery {
    size_t n_files, n_lists; /* a list for each counter, then one for data.time */
    struct buffer *lists;    /* [n_lists] as in row_scan_file(), of all files end to end */
    size_t *ends;            /* [n_files, n_lists] where each file's bytes end */
    bool *taken;             /* [n_files] a pass has rows of the file; set by the caller */
    double arrival;          /* Unix time at which the delivery's last file appeared */
    /* The rows' times, by data.time. */
    struct time_span span; /* the times of the rows, without outliers */
    struct time_span bulk; /* the span without outliers and late rows */
    double most_until;     /* the end of `bulk`, or somewhat later if many rows lie there */
    struct time_stretches stretches;
    uint64_t n_far; /* rows whose times are taken to be wrong */
    struct arena arena;
};
void delivery_close(struct delivery *d);

/* Scans the files, and sets the ends that they lack. One that cannot be read has no rows, and
 * whoever parses it reports that. With `scan` NULL no file has any. */
enum status delivery_scan(struct delivery *d, struct delivery_files files, size_t n_counters, struct row_scan *scan,
                          struct error *err) MUST_USE;
/* Scans the same files for the counters, if the first scan has left those out. */
enum status delivery_scan_counters(struct delivery *d, struct delivery_files files, struct row_scan *scan,
                                   struct error *err) MUST_USE;
/* Drops the scanned rows of the files that no pass has taken. */
void delivery_keep_taken(struct delivery *d);
/* Returns the data.time of the delivery's rows. The delivery owns the list. */
struct time_list delivery_times(const struct delivery *d);

#endif
