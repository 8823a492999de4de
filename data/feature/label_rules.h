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
    /* The mean and the deviation of the targets, whether or not the output gets this scale. They are not set for a
     * binary task, or for constant labels. */
    struct label_scale measured;
    double distance; /* about the targets' mean distance from their mean; 0 if `measured` is not set */
    double labelled; /* the share of the rows that have a label, or less if their weights differ */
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

/* Whether the labels are ratings, judged by their scale and range. A rating has no unit, and the binary tasks beside
 * it are usually its thresholds. They gain from its full weight, so scaling it down would harm both. */
bool label_rules_is_rating(enum loss_kind loss, const struct label_facts *l);

/* Returns the factor by which to multiply a regression's unscaled loss, so that it still learns but its gradients do
 * not dominate those of the other tasks. It is 0 for a rating, and if the labels' statistics do not suffice. */
double label_rules_balanced_factor(const struct fit *f, size_t task);

/* The derivative of a task's loss by the output z, for this target. */
typedef double (*label_slope_fn)(const void *arg, double z, double target);

/* Sets the scale of the task's output and the cap on its loss weight, from the statistics of its labels and the base
 * rates of all tasks. A task with a loss_expression gets its cap only from a second call, whose `of_formula` is not
 * NULL. */
void label_rules_decide(struct fit *f, size_t task, label_slope_fn of_formula, const void *arg);

/* Returns the factor that makes up for the unit of the task's labels in its loss. It is 1 for a binary task, and
 * with `standardize: false`. */
double label_rules_unit_factor(const struct fit *f, size_t task);

/* Returns the factor, at least 1, by which a regression's loss weight may rise when rare binary tasks are boosted.
 * The regression was scaled down to match the binary task with the smallest gradients, and the boost enlarges those.
 * `slope` is that task's typical derivative with its boost. */
double label_rules_rise(const struct fit *f, size_t task, double slope);

/* The task's weight in training, as a multiple of the one that `weight: 1` would give. */
double label_rules_relative_weight(const struct fit *f, size_t task);

/* Returns the highest `weight` below 1 that multiplies a regression's unscaled loss, instead of the automatically
 * scaled one. So small a weight is assumed to be the user's own compensation for large labels. */
double label_rules_highest_raw_weight(const struct fit *f, size_t task);

/* Returns the `weight` that a configuration with `standardize: true` must give the task to get this multiple of
 * label_rules_balanced_factor(). */
double label_rules_weight_to_write(const struct fit *f, size_t task, double multiple);

/* Whether a regression's `weight` is replaced by 1 because its intent is ambiguous. For example, with an automatic
 * scale of 0.01, `weight: 0.1` would lower the scaled loss, but raise it tenfold if it is meant for the unscaled
 * one. The same goes for weights above 1 with a larger scale. */
bool label_rules_limit_weight(const struct fit *f, size_t task);

/* Returns the usual size of the task's loss. Learnt task weights see the loss divided by this. Otherwise they would
 * compensate for the size of the labels, which label_rules_unit_factor() has done already. */
double label_rules_usual_loss(const struct fit *f, size_t task);

/* Returns the loss weight to assume for a task if its checkpoint does not store one. */
double label_rules_implied_weight(const struct fit *f, size_t task);

#endif
