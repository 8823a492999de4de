/* Converts an optimiser's stored state (optim.h) so that it fits changed settings of that optimiser, or gradients of
 * another magnitude. A sum of squared gradients can also be taken over from a different optimiser; the argument
 * `slot` then names the new optimiser's state array for it. The model's weights never change. */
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

/* FTRL computes each weight anew from its two accumulators z and n. This returns the value that z must have for that
 * computation to give the existing weight w. */
float optim_anchor(const struct optimizer_cfg *cfg, float w, float z, float n);

/* Returns the learning rate of a step of cfg->batches base batches, without a schedule. Adam raises its rate for a
 * large batch over the first updates, and this is the final rate. */
double optim_rescaled_rate(const struct optimizer_cfg *cfg);

#endif
