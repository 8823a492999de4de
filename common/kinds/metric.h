/* What mtps knows about a metric. Each metric is one entry, in a file of metrics/ and on a line of
 * metrics.def. model/metrics computes the entries with the same bits on any number of workers.
 * The entries are constant, so any thread may read them. */
#ifndef MTPS_KINDS_METRIC_H
#define MTPS_KINDS_METRIC_H

#include "common/kinds/loss.h"

/* Results have room for so many metrics, so that a new one changes no header. */
enum { MOST_METRICS = 24 };

enum metric_better { BETTER_HIGHER, BETTER_LOWER, BETTER_NEAR_ONE };

/* One scored row of a group of data.group, for a metric that ranks the group. */
struct metric_example {
    float score; /* not NaN */
    float label;
    float weight; /* above 0: the row counts as so many examples */
};

/* The weighted sums over all examples from which a metric is computed: of its term for each example (`of_example`),
 * of the labels, and of the weights themselves. */
struct metric_totals {
    double sum, labels, weight;
};

/* Describes a metric. It has `of_example` or `of_group`. The AUCs, nDCG and recall have neither: they share the
 * distributed sorts of model/metrics/metric_rank.c. */
struct metric_entry {
    const char *help;
    unsigned labels;       /* bits of enum loss_labels: tasks with such labels report the metric */
    bool needs_log_target; /* only tasks that learn log(1 + label) report the metric */
    enum metric_better better;
    bool by_group;      /* the metric is computed within groups, so a ranking task needs data.group */
    bool has_k;         /* the metric is reported as NAME@K, for each K of metrics.top_k */
    bool needs_classes; /* a metric by group is undefined unless every label is 0 or 1 */

    /* Returns one example's term. The metric is the weighted mean of the terms, or else what `finish` makes of their
     * sum. */
    double (*of_example)(double prediction, double logit, double label);
    double (*finish)(struct metric_totals totals);

    /* Returns the metric's value for one group of rows, which `ranked` has with the best score first. The metric is
     * the mean over the groups whose labels differ. NaN leaves a group out. The value must not depend on the order
     * of equal scores. k is 0 without has_k. */
    double (*of_group)(const struct metric_example *ranked, size_t n, size_t k);
};

/* The entries and names of the metrics, by their numbers; both end with NULL. */
extern const struct metric_entry *const metric_entries[];
extern const char *const metric_names[];

/* The number of "auc" or "ndcg@5", whose K is not checked; SIZE_MAX if there is no such metric. */
size_t metric_find(const char *name);
/* Whether a task with this loss reports the metric. */
bool metric_fits(size_t metric, enum loss_kind loss);
/* Computes the final value of a metric that has `of_example` from its sums. NaN if there were no examples. */
double metric_finish(size_t metric, struct metric_totals totals);

#endif
