/* The arithmetic of data.counters, which training and scoring share.
 *
 * A *group* is the rows that have the same values in a counter's `of` columns. All that later
 * rows need of a group is one entry, so counts can be kept from pass to pass and served. */
#ifndef MTPS_DATA_FEATURE_COUNTER_H
#define MTPS_DATA_FEATURE_COUNTER_H

#include "data/feature/counters/key.h"

/* Plain data. With n = 0 the group has had no row. */
struct counter_entry {
    uint64_t key;
    uint64_t n;   /* rows since the last gap */
    double last;  /* time of the latest row, in seconds */
    double value; /* that the rows of that moment got */
};

/* The counter's value for a row at this time; NaN is missing. Rows of the same moment do not
 * see each other. A row that is older than the group's latest one sees all rows so far. */
double counter_value(const struct counter_cfg *cfg, const struct counter_entry *e,
                     double time);
/* Counts a row. */
void counter_add(const struct counter_cfg *cfg, struct counter_entry *e, double time);

#endif
