/* Limits each standardised number to three widths beyond the range of the rows that its model has learnt, so that one
 * absurd value does not decide a ranking. A model that was stored without ranges has no limits, nor have its hot
 * starts while they keep its statistics. */
#ifndef MTPS_DATA_FEATURE_NUMBER_RANGES_H
#define MTPS_DATA_FEATURE_NUMBER_RANGES_H

#include "data/feature/fit_impl.h"

/* Sets the range of the raw values of dense column k, whose transforms are fitted. It has no effect without
 * `standardize`. */
void number_ranges_set(struct fit *f, size_t k, double low, double high);
void number_ranges_widen(struct fit *f, size_t k, double low, double high);
/* Gives the column the range of column `from` of an old model, or its lack of one. */
void number_ranges_inherit(struct fit *f, size_t k, const struct fit *old, size_t from);

#endif
