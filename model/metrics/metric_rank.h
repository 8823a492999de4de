/* The metrics of metric.h that depend on the order of the scores. Calls with a struct metric_share are collective,
 * and only the leader's result is set. No score may be NaN. */
#ifndef MTPS_MODEL_METRICS_METRIC_RANK_H
#define MTPS_MODEL_METRICS_METRIC_RANK_H

#include "model/metrics/metric.h"
#include "model/metrics/metric_parts.h"

/* Sets out->auc, and out->tenths, the mean prediction and label in each decile of the scores. Labels must be in [0,
 * 1]. */
enum status metric_rank_auc(struct metric_share *s, bool with_error, struct metric_result *out,
                            struct error *err) MUST_USE;
enum status metric_rank_xauc(struct metric_share *s, struct metric_result *out, struct error *err) MUST_USE;

struct metric_grouping {
    bool gauc, gxauc, top;   /* the metrics to compute; `top`: nDCG and recall, at the result's k */
    const uint64_t *missing; /* the group key that stands for a missing group, or NULL */
    bool has_classes;        /* every label is 0 or 1 */
    bool wide;               /* the scores are doubles, from metric_set_wide_score() */
};
enum status metric_rank_groups(struct metric_share *s, const struct metric_grouping *which, struct metric_result *out,
                               struct error *err) MUST_USE;

/* Sorts one group's rows by their double-precision scores (metric_set_wide_score()), and replaces the scores with
 * floats that keep their order. group->rows and group->spare may be swapped. */
void metric_group_narrow(struct metric_part *group);

/* The metrics of one group, such as a user's rows, computed without other workers. The rows may be in any order, and
 * they and group.spare are overwritten. NaN means that the group is left out of the mean over groups. */
double metric_group_auc(struct metric_part group);
double metric_group_xauc(struct metric_part group);
double metric_group_ndcg(struct metric_part group, size_t k);

#endif
