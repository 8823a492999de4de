/* The old tasks' metrics before and after a hot start.
 *
 * RUN/hot_start_before.json keeps those of the old checkpoint until the run ends, however often it
 * resumes. It has "on", which is "eval" or "valid", and "before", with metrics by today's task names.
 * A result gets the list "old_tasks" of {task, metric, before, after}. No metric is a key there,
 * because scripts take the first "auc" of a result. Only the leader calls these. */
#ifndef MTPS_WORKER_REPORT_OLD_TASKS_H
#define MTPS_WORKER_REPORT_OLD_TASKS_H

#include <jansson.h>

#include "model/metrics/metric.h"
#include "worker/session/session.h"

/* Deletes the metrics from before a hot start that an earlier run in this folder has left. */
void old_tasks_forget(const char *run_dir);

/* Whether the session has a task of the checkpoint with the same labels. */
bool old_tasks_exist(const struct session *s);

/* Writes RUN/hot_start_before.json. `results` are the old model's, on the session's test rows, or on its validation
 * rows if it has none. The run does not need the file, so a failure is a warning. */
void old_tasks_save(const struct session *s, const struct metric_result *results);

/* Adds the list "old_tasks" to a hot start's JSON result: the metrics of the old model's tasks before and after the
 * hot start. `valid` has the new model's metrics on the validation rows, or is NULL. */
void old_tasks_add_json(const struct settings *s, const struct metric_result *valid, json_t *result);

/* Logs a table with the entries of each old task, if the result has "old_tasks". */
void old_tasks_log(const json_t *result);

#endif
