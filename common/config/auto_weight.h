/* tasks.TASK.weight: auto. The settings have 1 in its place, and training may then boost the task
 * (data/feature/task_boost.h). */
#ifndef MTPS_CONFIG_AUTO_WEIGHT_H
#define MTPS_CONFIG_AUTO_WEIGHT_H

#include "common/config/settings.h"

bool auto_weight_is_set(const struct settings *s, size_t task);

/* Whether it is set, in a model of several ranking tasks. Elsewhere it is the same as a written 1. */
bool auto_weight_applies(const struct settings *s, size_t task);

/* For check_settings(). */
void auto_weight_fill(struct settings *s);

#endif
