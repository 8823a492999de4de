/* Warnings about data that causes no error but looks wrong. Each is one line with the
 * column, the counts and what to do. Only the leader should call them. */
#ifndef MTPS_WORKER_SESSION_DATA_WARNINGS_H
#define MTPS_WORKER_SESSION_DATA_WARNINGS_H

#include "data/prepared/dataset.h"
#include "model/metrics/metric.h"

/* Reports the rows that were skipped because they could not be parsed. */
void warn_bad_rows(const struct bad_rows *b);

/* Reports features that are empty in every row, and joins in which hardly any row finds
 * its key. `what` names the data, such as "data.train". */
void warn_empty(const struct dataset *d, const char *what);

/* Warns of tasks whose training labels give no base rate, of a row_weight that correlates with the label, and of
 * labels that contradict the funnel. `spared` has a learnt_task_bit() for each task whose labels can do no harm in
 * this run, and so need no such warning. */
void warn_labels(const struct fit *fit, const struct settings *s, uint64_t spared);

/* Reports features whose `standardize` rests on a few extreme values. */
void warn_outliers(const struct fit *fit, const struct schema *schema);

/* Reports evaluated rows whose data.group is missing. results has n_scores entries. */
void warn_ungrouped(const struct settings *s, const struct metric_result *results, const char *what);

/* Warns of tasks whose row_weight correlates with the label in the evaluated rows. That biases a task's scores away
 * from the unweighted rate of positives, and no metric shows it, because metrics and calibration use the same
 * weights. Commands that train need not call this, since warn_labels() makes the same check on the training rows. */
void warn_class_weights(const struct settings *s, const struct metric_result *results, const char *what);

/* Says how to get a GAUC, if the configuration has a user but no group. */
void hint_at_group(const struct settings *s);

/* Warns about metrics that mean nothing: those of a binary task whose evaluated rows have
 * no labels or only one class. It also gives the messages of warn_ungrouped() and
 * hint_at_group(). */
void warn_results(const struct settings *s, const struct metric_result *results, const char *what);

#endif
