/* Describes the tasks that a hot start freezes by itself, for its whole run, because the rows would harm them.
 * worker/learnt/learners.h decides that from the rows. The hot start's plan applies it, provided that the tables and
 * tensors to freeze are loaded from the checkpoint. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H
#define MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H

#include <stdint.h>

struct hot_freeze {
    uint64_t learners; /* only the tables and tensors of these tasks train (learnt_task_bit()); 0: all do */
    uint64_t untaught; /* a bit for each old task that training on the new rows would harm */
    const char *reason;
};

#endif
