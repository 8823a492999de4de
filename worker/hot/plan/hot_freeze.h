/* Says which tasks of a hot start train alone, because the others have nothing to learn (worker/learnt/learning_rule.h).
 * The plan of the hot start then freezes all other loaded weights for the whole run. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H
#define MTPS_WORKER_HOT_PLAN_HOT_FREEZE_H

#include <stdbool.h>
#include <stdint.h>

struct hot_freeze {
    uint64_t learners;  /* only the tables and tensors of these tasks train (learnt_task_bit()); 0: all do */
    uint64_t explained; /* the tasks whose absent or equal labels need no warning beside those of the rule */
    const char *reason;
    bool holds_scores; /* some old task stays as it is in the whole run, by the rule or by the user's keys */
};

#endif
