#include "data/feature/label_rules.h"

#include <math.h>

#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "data/feature/fit_impl.h"
#include "data/feature/task_boost.h"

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

/* Returns the factor that makes a regression's loss independent of its labels' unit. With this factor, a prediction
 * that is off by one standard deviation has the loss FIT_EVEN_LOSS, or the loss 1 if the task has a loss_expression. */
static double even_factor(const struct task_cfg *t, struct label_scale scale)
{
    return (t->loss_expression.text ? 1 : FIT_EVEN_LOSS) / fit_loss_of_error(t, scale.spread);
}

static bool has_other_tasks(const struct settings *s, size_t task)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (k != task && s->tasks[k].weight > 0) return true;
    return false;
}

static double slope_of_entry(const void *task, double z, double target)
{
    const struct task_cfg *t = task;
    double slope;
    loss_value(t->loss, loss_parameter(t), z, target, &slope);
    return slope;
}

/* Returns the size of the loss's derivative when the model predicts `mean` and the target is `distance` away. It
 * averages a target above and one below the mean, since a quantile loss, for example, treats them differently. For a
 * loss with a link function only the target above is used, since the one below may be invalid, such as a negative
 * count. */
static double slope_at(const struct task_cfg *t, label_slope_fn slope, const void *arg, double mean, double distance)
{
    const double z = target_logit(t->loss, mean);
    const double above = fabs(slope(arg, z, mean + distance));
    if (!loss_outputs_label(t->loss)) return above;
    return (above + fabs(slope(arg, z, mean - distance))) / 2;
}

/* Returns the root mean square of the loss's derivative for the rarest binary task. That task has the smallest
 * gradients, so a regression's loss is scaled to match it. A task with under 2 % of positives counts as having 2 %,
 * or the regression would be scaled down so far that it learnt too little. */
static double slope_of_rarest_task(const struct fit *f)
{
    static const double LEAST = 0.14;
    const size_t rarest = task_boost_rarest_task(f);
    const double slope = rarest < f->schema->settings->n_tasks ? fmin(0.5, task_boost_slope(f->base[rarest])) : 0.5;
    return fmax(slope, LEAST);
}

/* Recognises a rating by its scale, which is short, and ends in whole or half stars. */
bool label_rules_is_rating(enum loss_kind loss, const struct label_facts *l)
{
    const bool has_stars = 2 * l->low == floor(2 * l->low) && 2 * l->high == floor(2 * l->high);
    const bool has_tail = l->high - l->measured.mean > 3 * l->measured.spread;
    return loss_outputs_label(loss) && label_rules_is_usual_size(l->measured) && has_stars && l->high - l->low <= 10 &&
           !has_tail;
}

static double factor_for_slope(const struct fit *f, size_t task, double slope)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    const struct label_facts *facts = &f->label_facts[task];
    const bool is_known = facts->slope > 0 && isfinite(facts->slope + facts->far_slope);
    if (!is_known || label_rules_is_rating(t->loss, facts)) return 0;
    /* The factor scales the regression's loss so that its typical derivative is `slope`. It is limited so that a
     * label one standard deviation from the mean has a derivative of at most 1. Otherwise a few huge labels would
     * dominate the optimisers' sums of squared gradients. */
    const double factor = fmin(slope / facts->slope, 1 / facts->far_slope);
    /* If the output is in the label's own unit, the last layer multiplies by about the labels' standard deviation,
     * through a fixed scale or through its learnt weights. The gradients of the shared layers grow by as much. */
    const double gain = loss_outputs_label(t->loss) ? facts->measured.spread : 1;
    /* The loss is averaged over the labelled rows only, so the fewer rows have a label, the larger is each one's
     * gradient. The square root of their share makes up for that. */
    return factor / gain * sqrt(fmin(facts->labelled, 1));
}

double label_rules_balanced_factor(const struct fit *f, size_t task)
{
    return factor_for_slope(f, task, slope_of_rarest_task(f));
}

void label_rules_decide(struct fit *f, size_t task, label_slope_fn of_formula, const void *arg)
{
    const struct settings *s = f->schema->settings;
    const struct task_cfg *t = &s->tasks[task];
    struct label_facts *facts = &f->label_facts[task];
    const struct label_scale measured = facts->measured;
    const label_slope_fn slope = t->loss_expression.text ? of_formula : slope_of_entry;
    if (!t->loss_expression.text) arg = t;
    if (slope && facts->distance > 0) {
        facts->slope = slope_at(t, slope, arg, measured.mean, facts->distance);
        facts->far_slope = slope_at(t, slope, arg, measured.mean, measured.spread);
    }
    if (!t->standardize) return;
    if (loss_outputs_label(t->loss) && !label_rules_is_usual_size(measured)) f->label_scales[task] = measured;
    const double balanced = label_rules_balanced_factor(f, task);
    if (balanced > 0 && has_other_tasks(s, task)) f->weight_caps[task] = balanced * loss_unit(t, f->base[task]);
}

static double factor_with_cap(const struct fit *f, size_t task, double cap)
{
    if (!label_scale_is_set(f->label_scales[task])) return fmin(cap, 1) / fit_loss_unit(f, task);
    const double even = even_factor(&f->schema->settings->tasks[task], f->label_scales[task]);
    return cap == FIT_NO_CAP ? even : fmin(cap, even);
}

double label_rules_unit_factor(const struct fit *f, size_t task)
{
    return factor_with_cap(f, task, f->weight_caps[task]);
}

double label_rules_rise(const struct fit *f, size_t task, double slope)
{
    const double wider = factor_for_slope(f, task, slope) / label_rules_balanced_factor(f, task);
    if (!(wider > 1)) return 1;
    return factor_with_cap(f, task, wider * f->weight_caps[task]) / label_rules_unit_factor(f, task);
}

/* The limit is the factor by which mtps scales the loss for the size of the labels. A Tweedie loss is always divided
 * by the labels' unit, whatever the `weight`. So its limit is only the further factor that keeps its gradients from
 * dominating the other tasks. */
double label_rules_highest_raw_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    return loss_outputs_label(t->loss) ? label_rules_unit_factor(f, task) : fmin(f->weight_caps[task], 1);
}

/* Returns the task's `weight` divided by the automatic scale of its loss. That is its strength relative to `weight:
 * 1`, if it is meant to multiply the unscaled loss. */
static double unscaled_weight(const struct fit *f, size_t task)
{
    return f->schema->settings->tasks[task].weight / label_rules_highest_raw_weight(f, task);
}

/* A `weight` usually multiplies the automatically scaled loss. But the user may have chosen one below 1 to
 * compensate for large labels, and scaling would compensate a second time. So such a weight multiplies the unscaled
 * loss if that gives more, up to what `weight: 1` gives. The reverse holds for weights above 1 and small labels.
 *
 * An explicit `standardize: true` turns this off, but only for mse and huber. With other losses, older
 * configurations have that key although their weights are meant for the unscaled loss. */
double label_rules_relative_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (!t->standardize_is_auto && loss_outputs_label(t->loss)) return t->weight;
    const double unscaled = unscaled_weight(f, task);
    return t->weight <= 1 ? fmax(t->weight, fmin(unscaled, 1)) : fmin(t->weight, fmax(unscaled, 1));
}

/* With mse and huber, `weight` multiplies the automatically scaled loss, so `multiple` can be written as it is. With
 * other losses, a `weight` below 1 multiplies the unscaled loss, so it must include the automatic scale. */
double label_rules_weight_to_write(const struct fit *f, size_t task, double multiple)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (multiple >= 1 || loss_outputs_label(t->loss)) return multiple;
    const double cap = label_rules_balanced_factor(f, task) * loss_unit(t, f->base[task]);
    return fmin(multiple * cap, 1);
}

bool label_rules_limit_weight(const struct fit *f, size_t task)
{
    const double relative = label_rules_relative_weight(f, task);
    return relative != f->schema->settings->tasks[task].weight && relative != unscaled_weight(f, task);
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

/* This formula must not change. A checkpoint leaves out a task's weight if it equals the result, and loading
 * computes it here again. */
double label_rules_implied_weight(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (loss_entries[t->loss]->unit) return t->weight; /* e.g. Tweedie: a scaled weight is always stored */
    const double factor = label_rules_unit_factor(f, task);
    if (t->loss_expression.text) return t->weight * factor;
    return factor <= 1 ? fmin(t->weight, fmax(t->weight, 1) * factor) : fmax(t->weight, fmin(t->weight, 1) * factor);
}
