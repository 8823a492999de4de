/* Finds the loss_expression that is to blame for a skipped step. Servers only see that a sum is not
 * finite, so a worker evaluates the expressions again on its own examples of the last step. */
#ifndef MTPS_WORKER_SKIP_CAUSE_H
#define MTPS_WORKER_SKIP_CAUSE_H

#include "worker/step/trainer.h"

struct skip_cause {
    const char *task; /* the task at fault; NULL if none of this worker's examples shows a cause */
    char text[320];   /* such as "tasks.units.loss_expression has no finite value for ..." */
};

struct skip_cause skip_cause_find(const struct trainer *t, const struct model *model);

#endif
