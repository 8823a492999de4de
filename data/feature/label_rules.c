#include "data/feature/label_rules.h"

#include <math.h>

#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "data/feature/fit_impl.h"

const struct label_facts *label_rules_facts(const struct fit *f, size_t task)
{
    return &f->label_facts[task];
}

bool label_rules_apply_to(const struct task_cfg *t)
{
    return !loss_is_binary(t->loss) && !loss_is_retrieval(t->loss);
}

bool label_rules_is_usual_size(struct label_scale s)
{
    return s.spread >= 0.25 && s.spread <= 2 && fabs(s.mean) <= 100;
}

/* The factor that turns the raw loss into the standardised one. */
static double even_factor(const struct task_cfg *t, struct label_scale scale)
{
    return (t->loss_expression.text ? 1 : FIT_EVEN_LOSS) /
           fit_loss_of_error(t, scale.spread);
}

static bool has_other_tasks(const struct settings *s, size_t task)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (k != task && s->tasks[k].weight > 0) return true;
    return false;
}

/* The size of the loss's derivative at the best constant, for a target at this distance from it.
 * A formula is taken to grow like the loss of a median, by half of the error. */
static double slope_at(const struct task_cfg *t, double mean, double distance)
{
    double slope = 0.5;
    if (!t->loss_expression.text)
        loss_value(t->loss, loss_parameter(t), target_logit(t->loss, mean),
                   mean + distance, &slope);
    return fabs(slope);
}

/* The root mean square of the derivative of the rarest binary task, which is the first to drown.
 * Below 2 % of positives it is held, because the amount would then learn too little. */
static double slope_of_rarest_task(const struct fit *f)
{
    static const double LEAST = 0.14;
    const struct settings *s = f->schema->settings;
    double slope = 0.5;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (loss_is_binary(s->tasks[k].loss) && s->tasks[k].weight > 0)
            slope = fmin(slope, sqrt(f->base[k] * (1 - f->base[k])));
    return fmax(slope, LEAST);
}

double label_rules_balanced_factor(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    const struct label_facts *facts = &f->label_facts[task];
    const struct label_scale targets = facts->measured;
    const bool is_linked = !loss_outputs_label(t->loss);
    if (!(facts->distance > 0) || (is_linked && t->loss_expression.text)) return 0;
    const double usual =
        slope_of_rarest_task(f) / slope_at(t, targets.mean, facts->distance);
    /* A few huge labels must not fill the optimisers' sums of squares. */
    const double factor = fmin(usual, 1 / slope_at(t, targets.mean, targets.spread));
    /* An output in the label's unit magnifies the gradients by the spread, through its scale or
     * through the weights that it learns. */
    const double gain = is_linked ? 1 : targets.spread;
    /* A loss is a mean over the labelled rows, so each of few such rows counts more. */
    return factor / gain * sqrt(fmin(facts->labelled, 1));
}

void label_rules_decide(struct fit *f, size_t task)
{
    const struct settings *s = f->schema->settings;
    const struct task_cfg *t = &s->tasks[task];
    const struct label_scale measured = f->label_facts[task].measured;
    if (!t->standardize) return;
    if (loss_outputs_label(t->loss) && !label_rules_is_usual_size(measured))
        f->label_scales[task] = measured;
    const double balanced = label_rules_balanced_factor(f, task);
    if (balanced > 0 && has_other_tasks(s, task))
        f->weight_caps[task] = balanced * loss_unit(t, f->base[task]);
}

double label_rules_unit_factor(const struct fit *f, size_t task)
{
    const double cap = f->weight_caps[task];
    if (!label_scale_is_set(f->label_scales[task]))
        return fmin(cap, 1) / fit_loss_unit(f, task);
    const double even =
        even_factor(&f->schema->settings->tasks[task], f->label_scales[task]);
    return cap == FIT_NO_CAP ? even : fmin(cap, even);
}

/* The relative weight if `weight` multiplies the unscaled loss. A Tweedie loss is never unscaled
 * without `standardize: false`, so it only loses its cap. */
static double unscaled_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    return t->weight / (loss_outputs_label(t->loss) ? label_rules_unit_factor(f, task)
                                                    : fmin(f->weight_caps[task], 1));
}

/* Without a written `standardize`, a weight below 1 may have been chosen for the unscaled loss of
 * large labels. It then multiplies that loss, but never counts more than a weight of 1. The same
 * holds for weights above 1 and small labels. */
double label_rules_relative_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (!t->standardize_is_auto) return t->weight;
    const double unscaled = unscaled_weight(f, task);
    return t->weight <= 1 ? fmax(t->weight, fmin(unscaled, 1))
                          : fmin(t->weight, fmax(unscaled, 1));
}

bool label_rules_limit_weight(const struct fit *f, size_t task)
{
    const double relative = label_rules_relative_weight(f, task);
    return relative != f->schema->settings->tasks[task].weight &&
           relative != unscaled_weight(f, task);
}

double fit_task_weight(const struct fit *f, size_t task)
{
    if (!isnan(f->stored_weights[task])) return f->stored_weights[task];
    return label_rules_relative_weight(f, task) * label_rules_unit_factor(f, task);
}

double label_rules_usual_loss(const struct fit *f, size_t task)
{
    if (label_scale_is_set(f->label_scales[task])) return fit_loss_unit(f, task);
    return fit_loss_unit(f, task) * fmax(1, FIT_EVEN_LOSS / f->weight_caps[task]);
}

/* This is the rule of release 0.7.0, whose runs must go on with the weight that they began with. */
double label_rules_implied_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (loss_entries[t->loss]->unit) return t->weight; /* its factor is always stored */
    const double factor = label_rules_unit_factor(f, task);
    if (t->loss_expression.text) return t->weight * factor;
    return factor <= 1 ? fmin(t->weight, fmax(t->weight, 1) * factor)
                       : fmax(t->weight, fmin(t->weight, 1) * factor);
}
