/* A network learns outputs of about the size 1. For a regression on labels of another size, its output
 * is therefore in standard units, and is converted wherever it leaves the network. Losses, metrics
 * and scores all have the label's own unit. */
#ifndef MTPS_COMMON_MATH_LABEL_SCALE_H
#define MTPS_COMMON_MATH_LABEL_SCALE_H

#include <stdbool.h>

/* The mean and spread that convert an output to the label's unit. Both are 0 if the output is used as it is. */
struct label_scale {
    double mean, spread;
};

static inline bool label_scale_is_set(struct label_scale s)
{
    return s.spread > 0;
}

/* Returns how many units of the label one unit of the network's output is: the derivative of label_scale_apply(). */
static inline double label_scale_slope(struct label_scale s)
{
    return label_scale_is_set(s) ? s.spread : 1;
}

static inline double label_scale_apply(struct label_scale s, float output)
{
    return label_scale_is_set(s) ? s.mean + s.spread * (double)output : (double)output;
}

static inline double label_scale_undo(struct label_scale s, double value)
{
    return (value - s.mean) / label_scale_slope(s);
}

#endif
