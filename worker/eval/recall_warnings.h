/* Says what the metrics of a retrieval task show to be wrong with the feed. */
#ifndef MTPS_WORKER_EVAL_RECALL_WARNINGS_H
#define MTPS_WORKER_EVAL_RECALL_WARNINGS_H

#include "model/metrics/metric.h"

/* Warns of what the retrieval metrics show to be wrong, if there is a retrieval task. `results` are those of all
 * tasks, and `what` names the rows. */
void recall_warn(const struct settings *s, const struct metric_result *results, const char *what);

#endif
