#include "common/math/optim_convert.h"

#include <assert.h>
#include <float.h>
#include <math.h>

const char *optim_other_meaning(const struct optimizer_cfg *now,
                                const struct optimizer_cfg *then)
{
    assert(now->kind == then->kind);
    switch (now->kind) {
    case OPT_ADAGRAD:
    case OPT_ROWWISE_ADAGRAD:
        if (now->initial_accumulator == then->initial_accumulator) return NULL;
        return "initial_accumulator";
    case OPT_ADAM:
        if (now->beta1 != then->beta1) return "beta1";
        return now->beta2 != then->beta2 ? "beta2" : NULL;
    case OPT_FTRL:
        if (now->beta != then->beta) return "beta";
        if (now->l1 != then->l1) return "l1";
        if (now->l2 != then->l2) return "l2";
        return now->lr != then->lr && now->l1 + now->l2 > 0 ? "lr" : NULL;
    case OPT_SGD:
        break;
    }
    return NULL;
}

struct optim_conversion optim_conversion_make(const struct optimizer_cfg *now,
                                              const struct optimizer_cfg *then,
                                              double gradients, uint64_t updates)
{
    assert(now->kind == then->kind && gradients >= 0);
    const double squares = gradients * gradients;
    if (now->kind != OPT_ADAM && now->kind != OPT_FTRL)
        return (struct optim_conversion){{squares, 0}, (double)optim_initial_state(then)};
    if (now->kind == OPT_FTRL || !updates)
        return (struct optim_conversion){{gradients, squares}, 0};
    /* Adam's moments must give the same means under the new bias corrections. */
    const struct optim a = optim_make(now, 1, updates), b = optim_make(then, 1, updates);
    const double first = (double)b.lr / (double)a.lr;
    const double root = (double)b.root_scale / (double)a.root_scale;
    return (struct optim_conversion){{gradients * first, squares * root * root}, 0};
}

float optim_convert(const struct optimizer_cfg *now, const struct optim_conversion *c,
                    size_t slot, float saved)
{
    assert(slot < OPTIM_MAX_SLOTS);
    double learnt = (double)saved - c->old_initial;
    /* An earlier run of a chain may have begun with a smaller accumulator. */
    if (c->old_initial > 0 && learnt < 0) learnt = 0;
    double x = (double)optim_initial_state(now) + c->factor[slot] * learnt;
    return (float)fmax(-(double)FLT_MAX, fmin(x, (double)FLT_MAX));
}

float optim_anchor(const struct optimizer_cfg *ftrl, float w, float z, float n)
{
    assert(ftrl->kind == OPT_FTRL);
    const struct optim o = optim_make(ftrl, ftrl->lr, 1);
    if (w == 0) return fmaxf(-o.l1, fminf(z, o.l1));
    return -w * (o.beta + sqrtf(n) + o.l2) - copysignf(o.l1, w);
}
