/* Gives the values of many groups from their *totals*, which are all that a counter of numbers without
 * a window keeps of its folded events. A walk computes its values by the same functions. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_TOTALS_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_TOTALS_H

#include "data/counters/arithmetic/state.h"

static inline bool counter_has_totals(const struct counter_cfg *cfg)
{
    return cfg->kind != COUNTER_LIST && cfg->window == 0;
}

/* The time of a group's latest folded event, and the weight and sum of those events, as in struct counter_head. */
struct counter_totals {
    double last, n, sum;
};

/* Folds all events of a state. The totals serve every row that is later than their `last`. `w` is only
 * used for its memory. */
struct counter_totals counter_totals_of(struct counter_walk *w, const struct counter_cfg *cfg, struct text state);

enum { TOTALS_ROWS = 128 };

/* A group and a time for each of n rows. */
struct totals_rows {
    size_t n;
    double last[TOTALS_ROWS], count[TOTALS_ROWS], sum[TOTALS_ROWS];
    const double *times;
    const double *priors; /* counter_prior() at the rows' times; only a mean reads them */
};
/* Fills values[rows->n] with the bits of counter_walk_value(). */
void counter_totals_values(const struct counter_cfg *cfg, const struct totals_rows *rows, double *values);

#endif
