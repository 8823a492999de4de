/* Reads the groups and times of one file's rows, to decide how the file should be counted. Threads share a large file. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_GLANCE_H
#define MTPS_DATA_COUNTERS_FINISHED_GLANCE_H

#include "common/config/settings.h"

enum { GLANCE_HEAD_ROWS = 256 };

/* A summary of the times of one file's rows, and how many rows lie in given periods. "First rows" are its first
 * GLANCE_HEAD_ROWS. A time is NaN if there are no rows. */
struct glance_rows {
    double head_middle; /* the median time of the file's first rows */
    double first, last;
    uint64_t n, n_earlier, n_later; /* row counts: all, before glance_spec.from, and from glance_spec.until on */
    uint64_t n_opening;             /* the number of rows whose time is at most glance_spec.opening */
    uint32_t outcomes; /* a glance_bit() for each counter whose `where` and value are present in some row */
};

static inline uint32_t glance_bit(size_t counter)
{
    return counter < 32 ? UINT32_C(1) << counter : 0;
}

struct glance {
    /* [n_head + 1] Entry i is the hash of the first i rows, without their labels. */
    uint64_t heads[GLANCE_HEAD_ROWS + 1];
    size_t n_head;
    double head_last; /* the latest time of the file's first rows, without stray times far ahead */
    struct glance_rows rows;
};

struct glance_spec {
    const char *path; /* one file of data.train, written as a glob pattern */
    bool reads_all;   /* read the whole file, and not only its first rows */
    double from, until, opening;
};

/* The context of glance_at(). It keeps the side tables and event logs loaded from one file to the next, while the
 * files have the same columns. */
struct glancer {
    const struct data_cfg *data; /* borrowed */
    bool finds_outcomes;
    struct glancing *open; /* the open readers; NULL at first */
};
void glancer_close(struct glancer *glancer);

/* Reads the groups and times of one file's rows. Only the counters with times take part. Bad rows are passed over.
 * After a failure, the glancer can still read other files. */
enum status glance_at(struct glancer *glancer, struct glance_spec spec, struct glance *out, struct error *err) MUST_USE;

#endif
