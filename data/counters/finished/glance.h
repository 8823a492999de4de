/* Reads just the groups and times of one file's rows, in one thread, to decide how the file should be counted. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_GLANCE_H
#define MTPS_DATA_COUNTERS_FINISHED_GLANCE_H

#include "common/config/settings.h"

enum { GLANCE_HEAD_ROWS = 256 };

/* Of the counters with times. The *head* is the first rows. A time is NaN without rows. */
struct glance {
    uint64_t
        heads[GLANCE_HEAD_ROWS +
              1]; /* [n_head + 1] hashes of so many first rows, without their labels */
    size_t n_head;
    double head_middle, head_last; /* the median and the latest of their times */
    double first;                  /* the earliest time of all rows that were read */
    uint64_t n_rows, n_early;
};

/* `path` is the pattern of one file of data.train. With a NaN for `early`, this reads only the head. Otherwise it reads all rows,
 * and counts those before that time. Bad rows are passed over. */
enum status glance_at(const struct data_cfg *data, const char *path, double early,
                      struct glance *out, struct error *err) MUST_USE;

#endif
