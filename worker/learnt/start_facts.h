/* Gathers what the rule of a hot start (learning_rule.h) needs to know. Both functions are collective. */
#ifndef MTPS_WORKER_LEARNT_START_FACTS_H
#define MTPS_WORKER_LEARNT_START_FACTS_H

#include "worker/learnt/comparison.h"
#include "worker/learnt/learning_rule.h"

/* Returns the tasks that this task's label depends on. The label of a funnel's step is the product of the labels up to
 * it. */
uint64_t start_facts_tied_tasks(const struct settings *s, size_t task);

/* Counts each task's learnt and new rows, and takes every old task for intact. `then` has the source's settings, and
 * is NULL in a resume. *comparable gets a bit for each task whose labels mean what they meant in the source. */
enum status start_facts_count(struct row_comparison *c, const struct settings *then, struct learning_facts *out,
                              uint64_t *comparable, struct error *err) MUST_USE;
/* Finds what is left of each old task, from a plan of the hot start that is made on trial. The true plan needs the
 * statistics of the chosen rows, so it comes too late. If no plan can be made, the facts stay, and the true plan
 * reports the error. */
enum status start_facts_plan(const struct row_comparison *c, struct learning_facts *f, struct error *err) MUST_USE;

/* Returns the share of positives among all labels of a task that the record has counted, or NaN without any. */
double start_facts_recorded_rate(const struct learnt_slots *p, size_t task);

#endif
