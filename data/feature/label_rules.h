/* Scales the loss of a regression task by the statistics of its labels.
 *
 * Such a loss grows with the size of the labels, and large ones would dominate the shared layers. So it is
 * multiplied by a *unit factor*, and then by the task's `weight`. The unit factor has two parts. The first makes a
 * standardised or Tweedie loss independent of the labels' unit. The second, the *cap*, limits the gradients if there
 * are other tasks; it works for any regression loss, from its derivative alone (docs/spec/formulas.md).
 *
 * The user may already have compensated for large labels with a small `weight`. fit_task_weight() in fit.h allows
 * for that, and gives the final weight. */
#ifndef MTPS_FEATURE_LABEL_RULES_H
#define MTPS_FEATURE_LABEL_RULES_H

#include <stdint.h>

#include "data/feature/fit.h"

/* What a task's row_weight does to its mean label. */
struct weighted_labels {
    double rows, sum, variance; /* unweighted; all 0 if the task has no row_weight */
    double weighted_mean;
};

/* The statistics of a task's labels in the training rows. Checkpoints do not store them, so loaded statistics have
 * zeros. */
struct label_facts {
    /* The mean and the standard deviation of the task's targets. They are measured even if the task's output is not
     * standardised. They are not set for a binary task, or if all labels are equal. */
    struct label_scale measured;
    double distance; /* the targets' approximate mean absolute deviation; 0 without `measured` */
    double labelled; /* the share of rows with a label; lowered if row weights are uneven */
    /* The size of the loss's derivative when the model predicts the mean: `slope` for a target that is `distance`
     * away from it, and `far_slope` for one that is a standard deviation away. They are 0 until label_rules_decide()
     * has measured them. */
    double slope, far_slope;
    double low, high; /* the range of the labels */
    uint64_t n_placeholders;
    /* The effective number of labels behind the mean: (sum y)^2 / sum y^2. It is about 1 if one label dwarfs all
     * others. */
    double n_effective;
    struct weighted_labels weighted;
};
const struct label_facts *label_rules_facts(const struct fit *f, size_t task);

/* Whether the task is a regression, whose labels are quantities of any sign, rather than classes or items. */
bool label_rules_apply_to(const struct task_cfg *t);

/* Whether labels with this mean and standard deviation can be learnt without scaling, as ratings can. */
bool label_rules_is_usual_size(struct label_scale s);

/* Whether the labels look like ratings, such as 1 to 5 stars. The loss of a rating is not scaled down like that of
 * other regressions. The model's binary tasks are usually thresholds of the rating, such as "at least 4", so they
 * learn better when it has its full weight. */
bool label_rules_is_rating(enum loss_kind loss, const struct label_facts *l);

/* Returns the factor by which to multiply a regression's unscaled loss, so that it still learns but its gradients do
 * not dominate those of the other tasks. It is 0 for a rating, and if the labels' statistics do not suffice. */
double label_rules_balanced_factor(const struct fit *f, size_t task);

/* The derivative of a task's loss by the output z, for this target. */
typedef double (*label_slope_fn)(const void *arg, double z, double target);

/* Decides whether a regression's output is standardised, and caps the weight of its loss so that it does not
 * dominate the other tasks. It uses the statistics of the labels in `f`. A task with a loss_expression gets that cap
 * only in a second call, in which `of_formula` gives the expression's derivative. */
void label_rules_decide(struct fit *f, size_t task, label_slope_fn of_formula, const void *arg);

/* Returns the factor that makes up for the unit of the task's labels in its loss. It is 1 for a binary task, and
 * with `standardize: false`. */
double label_rules_unit_factor(const struct fit *f, size_t task);

/* Returns the factor, at least 1, by which a regression's loss weight may rise when rare binary tasks get a boost.
 * The regression's loss was scaled down so that its gradients match those of the rarest binary task, and the boost
 * makes these larger. `slope` is the typical derivative of that task's loss, including the boost. */
double label_rules_rise(const struct fit *f, size_t task, double slope);

/* The task's weight in training, as a multiple of the one that `weight: 1` would give. */
double label_rules_relative_weight(const struct fit *f, size_t task);

/* Returns the limit up to which a regression's `weight` multiplies its unscaled loss, and not the loss as mtps
 * scales it for the size of the labels. A user who writes so small a weight is assumed to have compensated for large
 * labels already. */
double label_rules_highest_raw_weight(const struct fit *f, size_t task);

/* Returns the `weight` to write into a configuration with `standardize: true`, so that the task's unscaled loss is
 * multiplied by `multiple` times label_rules_balanced_factor(). */
double label_rules_weight_to_write(const struct fit *f, size_t task, double multiple);

/* Whether a regression's `weight` is ambiguous, and is therefore replaced by 1. Suppose that mtps scales the loss by
 * 0.01, and the user writes `weight: 0.1`. That may ask for a tenth of the scaled loss, or a tenth of the unscaled
 * one, which is a hundred times as much. A weight above 1 is ambiguous in the same way if mtps scales the loss up by
 * more. */
bool label_rules_limit_weight(const struct fit *f, size_t task);

/* Returns the typical size of the task's loss. Where the tasks' weights are learnt, they are learnt from the loss
 * divided by this. Otherwise they would compensate for large labels a second time, after label_rules_unit_factor(). */
double label_rules_usual_loss(const struct fit *f, size_t task);

/* Returns a task's final loss weight as it follows from the configured `weight` and the automatic scale of the loss.
 * A checkpoint stores a task's weight only if it differs from this. */
double label_rules_implied_weight(const struct fit *f, size_t task);

#endif
