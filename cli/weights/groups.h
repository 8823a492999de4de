/* Stored examples arranged by data.group, to measure one set of weights after another against
 * the baseline. The metrics are those of model/metrics/metric.h.
 *
 * The groups are read-only once they are open. Each thread needs its own work. */
#ifndef MTPS_CLI_WEIGHTS_GROUPS_H
#define MTPS_CLI_WEIGHTS_GROUPS_H

#include "cli/weights/change.h"
#include "cli/weights/goal.h"
#include "cli/weights/stored_scores.h"

/* The folds of cross-validation. Each group is in one, by the hash of its id. */
enum { GROUPS_FOLDS = 10 };

struct fold_sums {
    struct change_sums of[GROUPS_FOLDS];
};

/* The sums of all folds but one; of all if `without` is GROUPS_FOLDS. */
struct change_sums groups_join_folds(const struct fold_sums *folds, size_t without);

/* Arranges the examples by data.group for the goal's first n_measures metrics, and leaves out the groups that count
 * in none of them. The goal is borrowed. */
struct groups;
enum status groups_open(const struct goal *goal, size_t n_measures, const struct stored_scores *rows,
                        struct groups **out, struct error *err) MUST_USE;
void groups_close(struct groups *g);

/* groups_count() returns the number of groups for which a metric is defined, and groups_baseline() the metric's
 * value under the baseline ranking, or NaN if there is no such group. */
size_t groups_count(const struct groups *g, size_t measure);
double groups_baseline(const struct groups *g, size_t measure);

struct groups_work;
enum status groups_work_create(const struct groups *g, struct groups_work **out, struct error *err) MUST_USE;
void groups_work_destroy(struct groups_work *w);

/* Ranks each group by the named score with these values of all parameters, and sets out[n_measures] to each metric's
 * change from the baseline. */
void groups_measure(struct groups_work *w, const double *params, struct fold_sums *out);

#endif
