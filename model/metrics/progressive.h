/* Metrics of rows that training scores before it learns them (progressive validation).
 *
 * Unlike metric.h, this keeps no rows and sorts nothing, so it costs a few nanoseconds a label.
 * A binary task has a histogram of its logits, with bins of width 1/256 from -16 to 16. Rows
 * in one bin count as ties in the AUC; logloss and pcoc use each bin's mean logit. All sums
 * are exact, so the results do not depend on the order of the rows or on who adds them. */
#ifndef MTPS_MODEL_METRICS_PROGRESSIVE_H
#define MTPS_MODEL_METRICS_PROGRESSIVE_H

#include "model/metrics/metric.h"

struct progressive;
/* Creates empty sums for the tasks, which are borrowed. */
enum status progressive_create(const struct task_cfg *tasks, size_t n_tasks, struct progressive **out,
                               struct error *err) MUST_USE;
void progressive_destroy(struct progressive *p);

/* Adds n scored rows. The arrays are [n, n_tasks], as in a batch; durations may be NULL, and so may
 * factors[n_tasks], by which the predictions are multiplied. Rows without a label, with weight 0 or with a logit
 * that is not finite do not count. */
void progressive_add(struct progressive *p, size_t n, const float *logits, const float *labels, const float *weights,
                     const float *durations, const double *factors);

/* Collective. Gives the leader each task's metrics over the rows added so far, in out[n_tasks], and starts afresh.
 * It sets rows, label_mean, auc for binary tasks, and the metrics that are computed example by example
 * (`of_example`). The others are NaN. */
enum status progressive_take(struct progressive *p, const struct team *team, struct metric_result *out,
                             struct error *err) MUST_USE;

#endif
