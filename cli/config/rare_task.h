/* Finds out from a sample of data.train whether a task has few positives, before the model is built. */
#ifndef MTPS_CLI_CONFIG_RARE_TASK_H
#define MTPS_CLI_CONFIG_RARE_TASK_H

#include "common/config/settings.h"

/* Whether the task is binary, and under 6 % of its sampled labels are positive. False if no label can be sampled, as
 * in files that cannot be read, which training reports. */
bool rare_task_is(const struct settings *s, const struct task_cfg *task);

#endif
