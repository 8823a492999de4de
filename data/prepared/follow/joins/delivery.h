/* The times and moments of the delivery that is being read, file by file. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_DELIVERY_H

#include <jansson.h>

#include "data/prepared/follow/joins/scan.h"

/* A zeroed struct has no files. */
struct delivery {
    size_t n_files, n_lists;   /* a list for each counter, then one for data.time */
    struct moment_list *lists; /* [n_lists] of all files, end to end */
    size_t *ends;              /* [n_files, n_lists] where each file's moments end */
    bool *taken;               /* [n_files] a pass has rows of it; set by the caller */
    struct moment_list *copy;  /* [n_lists] */
    double arrival;            /* Unix time at which its last file appeared */
    struct arena arena;
};
void delivery_close(struct delivery *d);

/* Scans the files of a "begin" change (ledger.h). One that cannot be read has no moments, and
 * whoever parses it reports that. With `scan` NULL no file has any. */
enum status delivery_scan(struct delivery *d, const json_t *files, size_t n_counters,
                          struct moment_scan *scan, struct error *err) MUST_USE;
/* Sets d->copy to the moments of all files, or of those that were taken. */
enum status delivery_copy(struct delivery *d, bool only_taken,
                          struct error *err) MUST_USE;
/* The span of data.time in d->copy, as of moments_span(). */
enum status delivery_span(const struct delivery *d, double slack, double limit,
                          struct time_span *out, struct error *err) MUST_USE;

#endif
