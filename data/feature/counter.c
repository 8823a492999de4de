/* A counter's value follows from the entry of the row's group and the row's time. */
#include "data/feature/counter.h"

#include <math.h>

static bool restarts(const struct counter_cfg *cfg, const struct counter_entry *e,
                     double time)
{
    return !e->n || (cfg->gap > 0 && time - e->last > cfg->gap);
}

double counter_value(const struct counter_cfg *cfg, const struct counter_entry *e,
                     double time)
{
    if (restarts(cfg, e, time)) return cfg->gives == COUNTER_ROWS ? 0 : (double)NAN;
    if (time == e->last) return e->value;
    if (cfg->gives == COUNTER_ROWS) return (double)e->n;
    return time > e->last ? round((time - e->last) * 1e6) / 1e6 : 0;
}

void counter_add(const struct counter_cfg *cfg, struct counter_entry *e, double time)
{
    uint64_t before = restarts(cfg, e, time) ? 0 : e->n;
    if (!before || time > e->last) {
        e->value = counter_value(cfg, e, time);
        e->last = time;
    }
    e->n = before + 1;
}
