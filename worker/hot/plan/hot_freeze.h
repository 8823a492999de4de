/* What a hot start freezes for its whole run without being asked. worker/learnt/learners.h decides it from the rows, and
 * the plan applies it if the frozen parts are loaded. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H
#define MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H

#include <stdint.h>

struct hot_freeze {
    uint64_t learners; /* only the tables and tensors of these tasks train (learnt_task_bit()); 0: all do */
    uint64_t untaught; /* old tasks that the rows would harm, not just repeat; 0 if there are none */
    const char *reason;
};

#endif
