/* Relates the tasks of a hot start to those of its source. */
#ifndef MTPS_WORKER_LEARNT_SOURCE_TASKS_H
#define MTPS_WORKER_LEARNT_SOURCE_TASKS_H

#include "worker/session/session.h"

/* Returns the task of the source's settings `then` whose labels a task of `now` continues, or NULL. Under the same
 * name, a task with another label is another task. */
const struct task_cfg *source_task_of(const struct settings *now, const struct task_cfg *task,
                                      const struct settings *then);
/* Returns the source's share of labelled rows and its mean label for a task, or NULL if the source lacks the task. */
const double *source_task_rates(const struct session *s, size_t task);
/* Returns a learnt_task_bit() for each task with a weight above 0 that the source has too. */
uint64_t source_tasks_old(const struct session *s);
/* Returns one for each task with a weight above 0 that the hot start adds to a trained model. */
uint64_t source_tasks_added(const struct session *s);

#endif
