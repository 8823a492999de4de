/* Items with weights: `id:weight` in the lists of features with weight_split. */
#ifndef MTPS_FEATURE_ITEM_WEIGHTS_H
#define MTPS_FEATURE_ITEM_WEIGHTS_H

#include <stddef.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "common/base/text/text.h"

/* Cuts the weight off an item at the last `split`; without one it is 1. ST_DATA: the text
 * behind it is no number; the message begins with the feature's name. */
enum status item_weight_cut(const struct values_cfg *values, const char *feature,
                            const char *split, struct text *item, float *weight,
                            struct error *err) MUST_USE;

/* From the weights of one row's items to the factors of their embedding rows, in place: the
 * pooled vector is the sum of factor times row, for every pool.
 *
 *   sum, attention   w
 *   mean             w / sum of w
 *   sqrtn            w / root of the sum of w^2
 *
 * The last two have no meaning for weights below 0, which count as 0; when none is above it, all
 * factors are 0. One fixed sequence of operations, so the same bits everywhere. */
void item_weights_pool(enum pool pool, size_t n, float *weights);

#endif
