/* How the statistics of a task's labels decide the weight of its loss.
 *
 * The loss of a regression grows with its labels, and would decide alone what the shared layers learn. A *unit
 * factor* makes up for that, and the task's `weight` multiplies it. It has two parts. The first takes the unit out
 * of a standardised or Tweedie loss. The second, the *cap*, applies beside other tasks, and limits the gradients. It
 * is one rule for every regression loss, which needs only the loss's derivative (docs/spec/formulas.md).
 *
 * A configuration may also have made up for the unit itself, with a small `weight`. fit.h declares
 * fit_task_weight(), which gives the result. */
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

/* Whether labels of this scale are learnt well as they are, as ratings are. */
bool label_rules_is_usual_size(struct label_scale s);

/* Whether the labels are ratings, judged by their scale and range. A rating has no unit, and the binary tasks beside
 * it are usually its thresholds. They gain from its full weight, so scaling it down would harm both. */
bool label_rules_is_rating(enum loss_kind loss, const struct label_facts *l);

/* Returns the factor of a regression's unscaled loss with which it still learns, but does not drown the other tasks.
 * It is 0 for a rating, and if the labels' statistics do not tell. */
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
 * Its label_rules_unit_factor() is limited to suit the binary task with the smallest gradients, and `slope` is that
 * task's typical derivative with the boost. */
double label_rules_rise(const struct fit *f, size_t task, double slope);

/* The task's weight in training, as a multiple of the one that `weight: 1` would give. */
double label_rules_relative_weight(const struct fit *f, size_t task);

/* A small `weight` on a regression is taken to make up for large labels, and so multiplies the loss before any
 * automatic scaling. Returns the highest `weight` below 1 that is read in this way. */
double label_rules_highest_raw_weight(const struct fit *f, size_t task);

/* Returns the `weight` that a configuration with `standardize: true` must give the task to get this multiple of
 * label_rules_balanced_factor(). */
double label_rules_weight_to_write(const struct fit *f, size_t task, double multiple);

/* Whether a regression's `weight` is replaced by 1. That happens if it is ambiguous: below 1, so that it would lower
 * the automatically scaled loss, but so large that it would raise it as a weight of the unscaled loss. The reverse
 * case counts too. */
bool label_rules_limit_weight(const struct fit *f, size_t task);

/* Returns the usual size of the task's loss, relative to which learnt task weights measure it. Otherwise they would
 * make up for the unit of the labels a second time, after label_rules_unit_factor(). */
double label_rules_usual_loss(const struct fit *f, size_t task);

/* The weight of a task whose checkpoint does not store one. */
double label_rules_implied_weight(const struct fit *f, size_t task);

#endif
