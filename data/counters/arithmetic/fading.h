/* Gives the values of many groups of a count or a sum with a half-life. They have the bits of
 * counter_walk_value(), and take a tenth of its time. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_FADING_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_FADING_H

#include "data/counters/arithmetic/state.h"

static inline bool counter_fades(const struct counter_cfg *cfg)
{
    return cfg->half_life > 0 && (cfg->kind == COUNTER_COUNT || cfg->kind == COUNTER_SUM);
}

/* A group's value at the time of its latest folded event. */
struct fading_total {
    double time; /* of the group's latest folded event; -INFINITY if it has none */
    double value;
};

/* Folds the events of a begun walk that are known before a time. With INFINITY, the total serves
 * every row that is later than the total's own time. */
struct fading_total fading_total_before(struct counter_walk *w, double time);

/* Fills values[n] with what is left of totals[n] at this time. */
void fading_values(const struct counter_cfg *cfg, double time, const struct fading_total *totals, size_t n,
                   double *values);

#endif
