/* Measures how often ids repeat in the batch of a lane. A sample of that many rows, from
 * evenly spaced places in the data, stands for such a batch. */
#ifndef MTPS_DATA_PREPARED_FIT_REPEATS_H
#define MTPS_DATA_PREPARED_FIT_REPEATS_H

#include "data/feature/fit.h"
#include "data/prepared/dataset.h"

/* Collective. Measures how often ids repeat in `lane_rows` rows, for fit_distinct_share(). `fit` must have the
 * boundaries of numeric buckets already. */
enum status repeats_measure(const struct dataset *d, size_t lane_rows, struct fit *fit, struct error *err) MUST_USE;

#endif
