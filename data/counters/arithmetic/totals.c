#include "data/counters/arithmetic/totals.h"

#include <assert.h>

#include "common/math/fmath.h"
#include "data/counters/arithmetic/formulas.h"

struct counter_totals counter_totals_of(struct counter_walk *w, const struct counter_cfg *cfg, struct text state)
{
    assert(counter_has_totals(cfg));
    if (!state.n) return (struct counter_totals){-(double)INFINITY, 0, 0};
    const struct counter_head *head = (const void *)state.s;
    if (!head->n_pending) return (struct counter_totals){head->last, head->n, head->sum};
    counter_walk_begin(w, cfg, state, NULL, 0);
    counter_walk_fold(w, INFINITY);
    return (struct counter_totals){w->last, w->n, w->sum};
}

/* Computes a count's value for each row. With a constant `gives`, the loop has no branches. */
ALWAYS_INLINE void count_each(enum counter_gives gives, double gap, const struct totals_rows *r,
                              double *restrict values)
{
    for (size_t i = 0; i < r->n; i++) {
        const struct counter_totals t = {r->last[i], r->count[i], r->sum[i]};
        values[i] = counter_count(gives, gap, t, r->times[i]);
    }
}

VECTOR_CLONES static void count_all(const struct counter_cfg *cfg, const struct totals_rows *r, double *restrict values)
{
    if (cfg->gives == COUNTER_ROWS)
        count_each(COUNTER_ROWS, cfg->gap, r, values);
    else if (cfg->gives == COUNTER_SECONDS)
        count_each(COUNTER_SECONDS, cfg->gap, r, values);
    else if (cfg->gives == COUNTER_AGE)
        count_each(COUNTER_AGE, cfg->gap, r, values);
    else
        count_each(cfg->gives, cfg->gap, r, values);
}

VECTOR_CLONES static void weigh_all(const struct counter_cfg *cfg, const struct totals_rows *r, double *restrict values)
{
    const double gap = cfg->gap, half_life = cfg->half_life, smooth = cfg->smooth;
    const size_t n = r->n;
    double kept[TOTALS_ROWS], weight[TOTALS_ROWS], sum[TOTALS_ROWS];
    if (half_life > 0) {
        for (size_t i = 0; i < n; i++) kept[i] = counter_log_decay(half_life, r->times[i] - r->last[i]);
        fmath_exps(n, kept);
    } else {
        for (size_t i = 0; i < n; i++) kept[i] = 1;
    }
    for (size_t i = 0; i < n; i++) {
        const bool is_new = counter_starts_anew(gap, r->last[i], r->times[i]);
        weight[i] = is_new ? 0 : r->count[i] * kept[i];
        sum[i] = is_new ? 0 : r->sum[i] * kept[i] + 0.0;
    }
    if (cfg->kind == COUNTER_MEAN)
        for (size_t i = 0; i < n; i++) values[i] = counter_mean(smooth, r->priors[i], weight[i], sum[i]);
    else
        for (size_t i = 0; i < n; i++) values[i] = cfg->kind == COUNTER_SUM ? sum[i] : weight[i];
}

void counter_totals_values(const struct counter_cfg *cfg, const struct totals_rows *rows, double *values)
{
    assert(counter_has_totals(cfg) && rows->n <= TOTALS_ROWS);
    if (counter_remembers_value(cfg))
        count_all(cfg, rows, values);
    else
        weigh_all(cfg, rows, values);
}
