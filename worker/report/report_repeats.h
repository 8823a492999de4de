/* The figures of "buy again" and "discover". JSON has them among a task's metrics. In text they get lines of
 * their own, since a task's line is long enough. */
#ifndef MTPS_WORKER_REPORT_REPORT_REPEATS_H
#define MTPS_WORKER_REPORT_REPORT_REPEATS_H

#include <jansson.h>
#include <stdio.h>

#include "model/metrics/metric.h"

/* Adds the figures of "buy again" and "discover" to a task's metrics, if they were measured. */
void report_repeats_add(json_t *metrics, const struct metric_result *m);
/* Whether the metric of this name is a figure of "buy again" or "discover". */
bool report_repeats_has(const char *name);
/* Prints the figures of "buy again" and "discover". `tasks` is a result of report_scores_json(), or NULL. */
void report_repeats_print(json_t *tasks, FILE *out);

#endif
