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

/* Returns the factor by which a task's listwise loss (`list_weight`) enlarges its gradients. The estimate assumes
 * that this loss has about the same derivative as the task's main loss, which holds unless the labels within most
 * lists are all equal. */
static inline double lists_gain(const struct task_cfg *t)
{
    return 1 + t->list_weight;
}

#endif
