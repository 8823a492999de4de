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

/* Returns the decaying total of a group's events that are known before `time`. Call counter_walk_begin() first. With
 * INFINITY it includes all events, and so gives the right value for any row that is later than the last of them. */
struct fading_total fading_total_before(struct counter_walk *w, double time);

/* Fills values[n] with totals[n], decayed by the counter's half-life until this time. */
void fading_values(const struct counter_cfg *cfg, double time, const struct fading_total *totals, size_t n,
                   double *values);

#endif
