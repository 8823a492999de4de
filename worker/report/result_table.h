/* Metrics as tables for people. `rows` is {NAME: {METRIC: value}}, as report_scores_json()
 * gives it, or NULL. Probabilities, regressions and retrieval tasks share few metrics, so
 * each kind gets its own table. */
#ifndef MTPS_WORKER_REPORT_RESULT_TABLE_H
#define MTPS_WORKER_REPORT_RESULT_TABLE_H

#include <jansson.h>
#include <stdbool.h>

/* Prints the tables on stdout, with `heading` above the names. Without `all`, a retrieval task shows only its
 * recalls, its ndcg and its users. */
void result_table_print(json_t *rows, const char *heading, bool all);

/* Logs the main metrics, so that the user sees them if a program takes stdout. Each task gets a line that stands by
 * itself, because a notebook keeps only the latest one of a task. */
void result_table_log(json_t *rows, const char *topic);

#endif
