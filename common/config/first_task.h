/* A model's *first task* ranks the requests that name no score, unless it has a named score. It is the task that its
 * configuration lists first, or the first task of the run that it descends from (worker/session/first_task.h). */
#ifndef MTPS_CONFIG_FIRST_TASK_H
#define MTPS_CONFIG_FIRST_TASK_H

#include "common/config/config.h"

/* The array of checkpoints and bundles with the first task's name, if the configuration lists another task first. */
#define FIRST_TASK_ARRAY "first_task"

/* Returns the name of the task that the configuration lists first. s->tasks has the ranking tasks first instead. */
static inline const char *first_task_as_written(const struct settings *s)
{
    return config_node(s, "tasks")->keys[0]->text;
}

#endif
