/* Items with weights: `id:weight` in the lists of features with weight_split. */
#ifndef MTPS_FEATURE_ITEM_WEIGHTS_H
#define MTPS_FEATURE_ITEM_WEIGHTS_H

#include <stddef.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "common/base/text/text.h"

/* Splits an item at the last `split` into its id, left in *item, and its weight, which
 * defaults to 1. ST_DATA if the weight is not a number; the message begins with the
 * feature's name. */
enum status item_weight_split(const struct values_cfg *values, const char *feature, const char *split,
                              struct text *item, float *weight, struct error *err) MUST_USE;
/* Reads the weight of a list item that came as a typed pair of id and weight. It fails as item_weight_split() does. */
struct datum;
enum status item_weight_read(const struct values_cfg *values, const char *feature, struct text item,
                             const struct datum *typed, float *weight, struct error *err) MUST_USE;

/* The id of an item, whatever its weight is. */
struct text item_weight_id(const char *split, struct text item);

/* Turns the weights of one example's items into the factors of their embedding rows,
 * in place. For every kind of pooling the result is the sum of factor times embedding
 * row.
 *
 *   sum, attention   w
 *   mean             w / sum of w
 *   sqrtn            w / root of the sum of w^2
 *
 * mean and sqrtn treat negative weights as 0; if no weight is positive, all factors
 * are 0. The order of operations is fixed, so every machine computes the same bits. */
void item_weights_pool(enum pool pool, size_t n, float *weights);

#endif
