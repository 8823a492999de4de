/* Finds training rows on which a loss within lists can learn little: the rows of a group are no
 * neighbours, they are alone in their groups, or their lists are far longer than a lane's batch. */
#ifndef MTPS_WORKER_CHECKS_LIST_RUNS_H
#define MTPS_WORKER_CHECKS_LIST_RUNS_H

#include "data/prepared/rows/page.h"

struct list_runs;
/* Creates the check, which borrows the settings. *out is NULL if no task has a loss within lists. */
enum status list_runs_create(const struct settings *s, struct list_runs **out, struct error *err) MUST_USE;
void list_runs_destroy(struct list_runs *l);

/* Adds rows to the sample, in the order of the log. */
enum status list_runs_add(struct list_runs *l, const struct page_slice *rows, struct error *err) MUST_USE;
/* Judges the sample and begins a new one, unless it is small and a followed log may add to it. Only
 * the first finding gives a warning. */
void list_runs_warn(struct list_runs *l, size_t lane_rows);

#endif
