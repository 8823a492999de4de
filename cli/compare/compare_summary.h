/* A comparison's results cell by cell: mean and deviation over seeds, the paired
 * test against the baseline, and who is best. */
#ifndef MTPS_CLI_COMPARE_SUMMARY_H
#define MTPS_CLI_COMPARE_SUMMARY_H

#include "cli/compare/compare.h"
#include "cli/compare/compare_stats.h"
#include "common/kinds/metric.h"

/* Which way a metric is better, by its name. */
enum metric_better metric_better(const char *metric);

/* A number that is larger for a better value; NaN stays NaN. */
double compare_merit(const char *metric, double value);

/* Tasks and, per task, metrics that some finished run has, in order of appearance.
 * Names are the arena's. */
struct task_metrics {
    const char *task;
    const char **metrics;
    size_t n;
};
enum status compare_tasks(const struct compare *c, enum compare_on on,
                          struct task_metrics **tasks, size_t *n,
                          struct error *err) MUST_USE;

/* The metric that decides for a task that has any: that of --metric if it has it, and else its usual one. */
const char *compare_main_metric(const struct compare *c, const struct task_metrics *t);

/* One metric of one task. */
struct cell_metric {
    struct seed_stats sample;
    struct paired paired; /* against the baseline, over common seeds; of itself: NaN */
    bool best;            /* by the mean; several when they are equal */
};
/* x[n_runs]: the runs' values, NaN where there is none. */
void compare_values(const struct compare *c, enum compare_on on, const char *task,
                    const char *metric, double *x);
/* out[n_cells]. */
enum status compare_metric(const struct compare *c, enum compare_on on, const char *task,
                           const char *metric, struct cell_metric *out,
                           struct error *err) MUST_USE;

/* Seconds of training over a cell's finished runs. */
struct seed_stats compare_train_s(const struct compare *c, size_t cell);
/* The seconds of the whole runs of a start, and the rows that they have learnt. */
struct seed_stats compare_whole_s(const struct compare *c, size_t cell);
struct seed_stats compare_rows(const struct compare *c, size_t cell);

/* "0.74914", and fewer digits of large numbers; "" for NaN. */
const char *compare_number(double x, char *out, size_t size);

#endif
