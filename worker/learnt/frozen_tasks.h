/* Finds the tasks that a hot start keeps from learning their labels in full. */
#ifndef MTPS_WORKER_LEARNT_FROZEN_TASKS_H
#define MTPS_WORKER_LEARNT_FROZEN_TASKS_H

#include "data/prepared/learnt/record.h"

/* Returns the tasks (learnt_task_bit()) of which a tensor does not change during the run's first `n_rows` rows. A
 * task without a tensor of its own counts if all tensors are frozen. Rows are chosen before the model is built, so
 * the tensors' names come from the checkpoint, which may be NULL. If `then` has its settings, the patterns of `s`
 * are matched with the new names of renamed tasks. */
uint64_t frozen_tasks(const struct settings *s, const struct settings *then, const struct ckpt *ckpt, uint64_t n_rows);

#endif
