/* What the settings say about lists, which are runs of neighbouring rows with one data.group. */
#ifndef MTPS_CONFIG_LISTS_H
#define MTPS_CONFIG_LISTS_H

#include "common/config/settings.h"

/* Whether some task has a listwise loss (`list_weight`). The neighbouring rows of one data.group must then stay
 * together. */
static inline bool lists_are_learnt(const struct settings *s)
{
    for (size_t k = 0; s->data.group.text && k < s->n_tasks; k++)
        if (s->tasks[k].list_weight > 0) return true;
    return false;
}

/* Returns how many times larger a task's gradients are with its listwise loss. That loss has about the derivative of
 * the task's main loss, unless few lists have different labels. */
static inline double lists_gain(const struct task_cfg *t)
{
    return 1 + t->list_weight;
}

#endif
