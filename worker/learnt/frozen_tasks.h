/* Finds the tasks that cannot fully learn from the rows of a hot start, because it freezes some of their tensors. */
#ifndef MTPS_WORKER_LEARNT_FROZEN_TASKS_H
#define MTPS_WORKER_LEARNT_FROZEN_TASKS_H

#include "data/prepared/learnt/record.h"

/* Returns the tasks, as bits of learnt_task_bit(), that have a tensor which stays frozen during the run's first
 * `n_rows` rows. A task without a tensor of its own is included if all tensors are frozen. The model is not built
 * yet, so the tensors' names come from the checkpoint, which may be NULL. If `then` gives the checkpoint's settings,
 * the names of renamed tasks are updated before the patterns of `s` are matched. */
uint64_t frozen_tasks(const struct settings *s, const struct settings *then, const struct ckpt *ckpt, uint64_t n_rows);

#endif
