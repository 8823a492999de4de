/* Turns what was counted in the training rows into bucket boundaries and the scales of transforms. */
#ifndef MTPS_DATA_FEATURE_FIT_VALUES_H
#define MTPS_DATA_FEATURE_FIT_VALUES_H

#include "data/feature/fit_impl.h"

/* Chooses boundaries[buckets - 1] for n ascending values, which may repeat. counts[n]
 * says how many examples each stands for; NULL: one.
 *
 * Buckets hold equally many examples, but a value with a bucket's share or more gets a
 * bucket of its own, and the other values share the remaining buckets. Each boundary is
 * the lowest value of the bucket above it. Too few distinct values repeat the last
 * boundary; no values at all give 0. */
void fit_choose_boundaries(const float *values, const uint64_t *counts, size_t n, size_t buckets, float *boundaries);

/* Sets the scale of a `standardize` or `minmax` transform to exactly 0 if its input is constant apart from rounding
 * errors. If a column has missing values, its default first joins its range in f->observed. Call it once the
 * defaults, the statistics and f->observed are known. `rows` is the number of training rows. */
void fit_settle_constants(struct fit *f, uint64_t rows);

/* Whether low and high differ by no more than the rounding of a few float operations. */
bool fit_is_rounding_noise(double low, double high);

#endif
