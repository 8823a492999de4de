/* A baseline for a log of impressions: each list of data.eval is sorted by its items' recent rates of
 * the task's label (docs/reference/metrics.md).
 *
 *   rate = (the item's positives + 10 * the mean label) / (the item's rows + 10)
 *
 * Only earlier rows count, once their labels are known. The item's rows fade with a half-life, and
 * each task gets the half-life that orders its lists best. */
#ifndef MTPS_WORKER_EVAL_ITEM_RATE_H
#define MTPS_WORKER_EVAL_ITEM_RATE_H

#include "model/metrics/metric.h"
#include "worker/session/session.h"

/* Compares the model with the baseline that sorts items by their recent label rates. Not collective: the leader of a
 * training calls it. results[n_scores] are the model's on data.eval, which messages call `what`. Sets their
 * item_rate where the log allows it, and warns if the model loses. A failure is only a warning. */
void item_rate_compare(const struct session *s, const char *what, struct metric_result *results);

#endif
