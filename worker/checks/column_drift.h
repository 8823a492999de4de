/* Tells whether a column of the item *drifts*: its value alone shows whether a row is the latest of
 * its item. An age, a running total and a date drift. A price that goes up and down does not, and
 * neither does one that rises by little beside the differences between items. */
#ifndef MTPS_WORKER_CHECKS_COLUMN_DRIFT_H
#define MTPS_WORKER_CHECKS_COLUMN_DRIFT_H

#include "data/prepared/fit/dependence.h"

/* A sample of one column's values, with each row's item and time. The rows are in the order of the log, so of two
 * rows with the same time, the second counts as later. */
struct drift_sample {
    const uint64_t *items; /* [n] each row's item, 0 if missing; `times` and `values` have n too */
    const double *times;
    const struct sampled_value *values;
    size_t n;
};

/* Tells whether the sampled column drifts. *drifts is false if the sample is too small to tell. */
enum status column_drift_find(const struct drift_sample *s, bool *drifts, struct error *err) MUST_USE;

#endif
