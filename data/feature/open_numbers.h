/* Chooses the `transform` and the `default` of a single dense number whose feature leaves them out.
 *
 * A number far from unit size is standardized. A number that no training row lacks gets its mean as
 * the default, because the model has not learnt what a 0 in its place would mean.
 *
 * Both choices are part of the statistics, and not of the settings. A stored model has standardized
 * such a number if it has the array of its statistics. */
#ifndef MTPS_DATA_FEATURE_OPEN_NUMBERS_H
#define MTPS_DATA_FEATURE_OPEN_NUMBERS_H

#include "data/feature/fit_carry.h"

/* Whether the feature is a single dense number whose configuration leaves out this setting, so that training chooses
 * it. */
bool open_numbers_has_key(const struct schema *s, size_t feature, const char *key);

/* Turns the standardization of a feature without transforms on or off. Its statistics stay. */
enum status open_numbers_scale(struct fit *f, size_t feature, struct error *err) MUST_USE;
void open_numbers_unscale(struct fit *f, size_t feature);

/* Standardizes all numbers whose feature leaves out `transform`, so that fitting measures them. */
enum status open_numbers_begin(struct fit *f, struct error *err) MUST_USE;
/* Gives a number the mean of its values as its default, if its feature leaves out `default` and all rows have a
 * value. */
void open_numbers_offer_mean(struct fit *f, size_t feature, double mean, uint64_t rows);
/* After fitting, takes the automatic standardization back from the numbers that have about unit size. */
void open_numbers_settle(struct fit *f);

/* For a hot start: where a dense number's configuration leaves out `transform` or `default`, it takes the choice of
 * the old model, whose weights depend on it. `keeps_default` says whether the two features count as having the same
 * `default`. */
enum status open_numbers_inherit(const struct fit_pair *p, bool keeps_default, struct error *err) MUST_USE;
/* Whether the two dense features have the same transforms, chosen or written. A number that was constant may gain
 * its scale, which fit_carry() then reports as a refit. */
bool open_numbers_same_transforms(const struct fit_pair *p);

#endif
