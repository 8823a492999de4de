/* The recalls on items that a user has had before ("buy again") and has not ("discover"). JSON has them among a
 * task's metrics. In text they get lines of their own, since a task's line is long enough. */
#ifndef MTPS_WORKER_REPORT_REPORT_REPEATS_H
#define MTPS_WORKER_REPORT_REPORT_REPEATS_H

#include <jansson.h>
#include <stdio.h>

#include "model/metrics/metric.h"

/* Adds the recalls on items that users have had before ("buy again") and have not ("discover") to a task's metrics,
 * if they were measured. */
void report_repeats_add(json_t *metrics, const struct metric_result *m);
/* Whether the metric of this name is about items that users have had before ("buy again") or have not ("discover"). */
bool report_repeats_has(const char *name);
/* Prints the recalls on items that users have had before ("buy again") and have not ("discover"). `tasks` is a
 * result of report_scores_json(), or NULL. */
void report_repeats_print(json_t *tasks, FILE *out);

#endif
