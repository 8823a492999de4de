/* Converts the state of an optimiser (optim.h) to other settings of the same optimiser, or to gradients of another
 * size. A sum of squares may also come from another optimiser, and `slot` is then the index of the state array that
 * gets it. The weights never change. */
#ifndef MTPS_MATH_OPTIM_CONVERT_H
#define MTPS_MATH_OPTIM_CONVERT_H

#include "common/math/optim.h"

/* A conversion of optimiser state. Each value x of state array s becomes initial + factor[s] (x - old_initial),
 * where `initial` is the fresh state of the new settings. */
struct optim_conversion {
    double factor[OPTIM_MAX_SLOTS];
    double old_initial;
};

/* Returns a setting whose change from `then` to `now` gives the optimiser's stored state another meaning, or NULL. */
const char *optim_other_meaning(const struct optimizer_cfg *now, const struct optimizer_cfg *then);

/* Returns how to convert an optimiser's state from the settings `then` to `now`. `gradients` is the size of the new
 * gradients relative to the old ones. `updates` is the number of updates that the state has seen. */
struct optim_conversion optim_conversion_make(const struct optimizer_cfg *now, const struct optimizer_cfg *then,
                                              double gradients, uint64_t updates);

/* Converts one saved value of the optimiser's state array `slot`. With ftrl, optim_anchor() must follow. */
float optim_convert(const struct optimizer_cfg *now, const struct optim_conversion *c, size_t slot, float saved);

/* Returns the z with which FTRL keeps the weight w, since it computes each weight anew from z and n. */
float optim_anchor(const struct optimizer_cfg *cfg, float w, float z, float n);

/* Returns the learning rate of a step of cfg->batches base batches, without a schedule. Adam raises its rate for a
 * large batch over the first updates, and this is the final rate. */
double optim_rescaled_rate(const struct optimizer_cfg *cfg);

#endif
