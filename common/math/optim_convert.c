#include "common/math/optim_convert.h"

#include <assert.h>
#include <float.h>
#include <math.h>

double optim_rescaled_rate(const struct optimizer_cfg *cfg)
{
    enum { AFTER_RISING = 1000 }; /* by this update, Adam's rate for a raised batch has stopped rising */
    if (!optimizer_entry(cfg)->raises_rate) return cfg->lr;
    return cfg->lr * (double)optim_make(cfg, cfg->lr, AFTER_RISING).rise;
}

const char *optim_other_meaning(const struct optimizer_cfg *now, const struct optimizer_cfg *then)
{
    assert(now->kind == then->kind);
    const struct optimizer_entry *e = optimizer_entry(now);
    if (e->has_accumulator && now->initial_accumulator != then->initial_accumulator) return "initial_accumulator";
    return e->other_meaning ? e->other_meaning(now, then) : NULL;
}

struct optim_conversion optim_conversion_make(const struct optimizer_cfg *now, const struct optimizer_cfg *then,
                                              double gradients, uint64_t updates)
{
    const struct optimizer_entry *e = optimizer_entry(now);
    assert((now->kind == then->kind || !e->convert) && gradients >= 0);
    struct optim_conversion c = {.old_initial = (double)optim_initial_state(then)};
    for (size_t s = 0; s < OPTIM_MAX_SLOTS && e->slots[s].name; s++)
        c.factor[s] = e->slots[s].has_squares ? gradients * gradients : gradients;
    if (!e->convert || !updates) return c;
    const struct optim a = optim_make(now, 1, updates), b = optim_make(then, 1, updates);
    e->convert(&a, &b, c.factor);
    return c;
}

float optim_convert(const struct optimizer_cfg *now, const struct optim_conversion *c, size_t slot, float saved)
{
    assert(slot < OPTIM_MAX_SLOTS);
    double learnt = (double)saved - c->old_initial;
    /* `learnt` is what training has added to the accumulator's initial value. It comes out negative if the state was
     * inherited from a still earlier run with a smaller initial value, and then counts as 0. */
    if (c->old_initial > 0 && learnt < 0) learnt = 0;
    double x = (double)optim_initial_state(now) + c->factor[slot] * learnt;
    return (float)fmax(-(double)FLT_MAX, fmin(x, (double)FLT_MAX));
}

float optim_anchor(const struct optimizer_cfg *cfg, float w, float z, float n)
{
    assert(optimizer_entry(cfg)->anchor);
    const struct optim o = optim_make(cfg, cfg->lr, 1);
    return optimizer_entry(cfg)->anchor(&o, w, z, n);
}
