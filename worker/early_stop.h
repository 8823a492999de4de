/* What early stopping watches on data.valid, and which of two values is better. */
#ifndef MTPS_WORKER_EARLY_STOP_H
#define MTPS_WORKER_EARLY_STOP_H

#include "common/config/settings.h"
#include "model/metrics/metric.h"
#include "worker/state/train_state.h"

/* The watched metric of results[n_scores]: of one score, or the mean over the tasks that
 * have it. A score has none when it is not defined on these rows (an AUC of labels that
 * are all alike); undefined[n_scores] tells which watched ones these are. NAN when no
 * watched one has it. In a run that measures factors (model/assemble/factors.h), log_mse stands for
 * the rmse and the mae of their tasks. */
double early_stop_value(const struct settings *s, bool has_factors, const struct metric_result *results,
                        bool *undefined);
/* What replaces the metric of a watched task that is frozen: its mean over the tasks that are set in
 * trains[n_tasks]. NAN if no frozen task is watched, or if none of those has the metric. */
double early_stop_stand_in(const struct settings *s, bool has_factors, const struct metric_result *results,
                           const uint8_t *trains);
/* Whether this task counts in that value. */
bool early_stop_stands_in(const struct settings *s, const uint8_t *trains, size_t task);
/* For a hot start whose watched value is NAN, with the `undefined` of early_stop_value(). Gives the task that is
 * watched instead: the last ranking task that has labels in these rows, since added tasks come last. The choice
 * depends only on the labels, so it holds for the whole run and for its resumes.
 * SIZE_MAX if no task has labels, or if the scores and not the labels are at fault. */
size_t early_stop_other_task(const struct settings *s, const struct metric_result *results,
                             const bool *undefined);
/* True for metrics of which more is better. */
bool early_stop_rises(const struct settings *s);
bool early_stop_better(const struct settings *s, double value, double than);
/* Whether both stop early, by values that can be compared. */
bool early_stop_watches_same(const struct settings *then, const struct settings *now);

/* What a run that goes on with the settings `now` keeps of a checkpoint that was made with
 * `then`: the best value, when both watch the same, and the end only when it has come with
 * the patience of `now`. */
void early_stop_resume(const struct settings *then, const struct settings *now,
                       struct train_state *state);

#endif
