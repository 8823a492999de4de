/* The table that says for each task of a hot start from how many rows it learns their labels, from how many the
 * source's scores, and how many it skips. The figures are among the run's decisions, so a resume recalls them. */
#ifndef MTPS_WORKER_LEARNT_TASK_ROWS_H
#define MTPS_WORKER_LEARNT_TASK_ROWS_H

#include <jansson.h>

#include "worker/session/session.h"

/* Collective. Counts the rows of a new run that has its statistics. A run without uses of labels gets no table. */
enum status task_rows_count(const struct session *s, struct error *err) MUST_USE;

/* Whether the task learns scores of the source, and no label. */
bool task_rows_has_only_scores(const struct settings *s, size_t task);

enum { TASK_ROWS_LINE = 512 };
/* Writes a task's line of the table. Returns false if the run has no table. */
bool task_rows_line(const struct settings *s, size_t task, char out[TASK_ROWS_LINE]);
/* Adds the table to a document as "task_rows", {TASK: {"labels": N, "scores": N, "skipped": N}}, if the run has one. */
void task_rows_add_json(const struct settings *s, json_t *doc);

#endif
