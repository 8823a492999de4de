/* Computes a count or a sum with a half-life for many groups at once. The values have the bits of
 * counter_walk_value(), and take a tenth of its time. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_FADING_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_FADING_H

#include "data/counters/arithmetic/state.h"

static inline bool counter_fades(const struct counter_cfg *cfg)
{
    return cfg->half_life > 0 && (cfg->kind == COUNTER_COUNT || cfg->kind == COUNTER_SUM);
}

/* A group's decaying count or sum, as of the latest event that has been added to it. */
struct fading_total {
    double time; /* when the latest event in `value` became known; -INFINITY if there is none */
    double value;
};

/* Adds up a group's events that are known before a time, after counter_walk_begin(). With INFINITY, the total serves
 * every row that is later than the total's own time. */
struct fading_total fading_total_before(struct counter_walk *w, double time);

/* Fills values[n] with totals[n], decayed by the counter's half-life until this time. */
void fading_values(const struct counter_cfg *cfg, double time, const struct fading_total *totals, size_t n,
                   double *values);

#endif
