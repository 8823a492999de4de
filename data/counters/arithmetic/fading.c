/* The loops here follow decay() and totals_at() of walk.c, without their branches. */
#include "data/counters/arithmetic/fading.h"

#include <assert.h>

#include "common/math/fmath.h"
#include "data/counters/arithmetic/layout.h"

struct fading_total fading_total_before(struct counter_walk *w, double time)
{
    counter_walk_fold(w, time);
    return (struct fading_total){w->last, w->cfg->kind == COUNTER_SUM ? w->sum : w->n};
}

VECTOR_CLONES void fading_values(const struct counter_cfg *cfg, double time,
                                 const struct fading_total *totals, size_t n,
                                 double *values)
{
    assert(counter_fades(cfg) && isfinite(time));
    const double half_life = cfg->half_life;
    const double gap = cfg->gap > 0 ? cfg->gap : (double)INFINITY;
    for (size_t i = 0; i < n; i++) {
        double seconds = time - totals[i].time;
        double halvings = seconds > 0 ? seconds / half_life : 0;
        bool is_forgotten = halvings > HALF_LIVES_KEPT || seconds > gap;
        values[i] = is_forgotten ? -(double)INFINITY : -M_LN2 * halvings;
    }
    fmath_exps(n, values);
    for (size_t i = 0; i < n; i++) values[i] = totals[i].value * values[i] + 0.0;
}
