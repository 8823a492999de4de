/* Finds training rows on which a listwise loss can learn little: the rows of a group (data.group) are not adjacent,
 * each is alone in its group, or the groups are far longer than a lane's batch. */
#ifndef MTPS_WORKER_CHECKS_LIST_RUNS_H
#define MTPS_WORKER_CHECKS_LIST_RUNS_H

#include "data/prepared/rows/page.h"

struct list_runs;
/* Creates the check, which borrows the settings. *out is NULL if no task has a listwise loss. */
enum status list_runs_create(const struct settings *s, struct list_runs **out, struct error *err) MUST_USE;
void list_runs_destroy(struct list_runs *l);

/* Adds rows to the sample, in the order of the log. */
enum status list_runs_add(struct list_runs *l, const struct page_slice *rows, struct error *err) MUST_USE;
/* Warns if the rows sampled so far do not suit a listwise loss, and then empties the sample. In a followed job, it
 * does nothing while the sample is still small, since later passes will add to it. At most one warning is given in
 * all. */
void list_runs_warn(struct list_runs *l, size_t lane_rows);

#endif
