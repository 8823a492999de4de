/* Chooses the `transform` and the `default` of a dense feature of one number, if its configuration leaves them out.
 *
 * A number whose values are far larger or smaller than 1 is standardized. A number that no training row lacks gets
 * its mean as the default, because the model has not learnt what a 0 in its place would mean.
 *
 * Both choices are stored with the model's statistics, and not in its settings. A stored model has standardized such
 * a number exactly if it has an array of statistics for it. */
#ifndef MTPS_DATA_FEATURE_OPEN_NUMBERS_H
#define MTPS_DATA_FEATURE_OPEN_NUMBERS_H

#include "data/feature/fit_carry.h"

/* Whether the feature is a single dense number whose configuration leaves out the setting `key`, "transform" or
 * "default", so that training chooses it. */
bool open_numbers_has_key(const struct schema *s, size_t feature, const char *key);

/* Turns the standardization of a feature without transforms on or off. Its statistics stay. */
enum status open_numbers_scale(struct fit *f, size_t feature, struct error *err) MUST_USE;
void open_numbers_unscale(struct fit *f, size_t feature);

/* Standardizes all numbers whose feature leaves out `transform`, so that fitting measures them. */
enum status open_numbers_begin(struct fit *f, struct error *err) MUST_USE;
/* Makes `mean` the default that replaces a missing value of a numeric feature. It does so only if the feature has no
 * configured `default`, and no training row lacks a value. */
void open_numbers_offer_mean(struct fit *f, size_t feature, double mean, uint64_t rows);
/* Turns off the standardization that open_numbers_begin() has turned on, for the numbers whose values are of about
 * the size of 1 anyway. Call it after fitting. */
void open_numbers_settle(struct fit *f);

/* For a hot start: copies to a numeric feature the `transform` and `default` that training chose for the old model,
 * since the loaded weights were trained with them. A setting that the configuration gives is left alone.
 * `keeps_default` says whether the old and the new feature count as having the same `default`. */
enum status open_numbers_inherit(const struct fit_pair *p, bool keeps_default, struct error *err) MUST_USE;
/* Whether a dense feature has the same transforms in the old and the new model, be they configured or chosen
 * automatically. It is also true if the number was constant and unscaled in the old model, and is now standardized.
 * fit_carry() then reports that as a refit. */
bool open_numbers_same_transforms(const struct fit_pair *p);

#endif
