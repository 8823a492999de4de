#include "common/config/auto_weight.h"

#include <string.h>

#include "common/config/config.h"
#include "common/kinds/loss.h"

bool auto_weight_is_set(const struct settings *s, size_t task)
{
    const struct node *keys = node_get(config_node(s, "tasks"), s->tasks[task].name);
    const struct node *weight = keys ? node_get(keys, "weight") : NULL;
    return weight && weight->kind == NODE_SCALAR && !strcmp(weight->text, "auto");
}

/* `weight: auto` has no effect in a model with retrieval, which has its own rules for the tasks' weights. */
bool auto_weight_applies(const struct settings *s, size_t task)
{
    return s->n_tasks > 1 && !s->retrieve && auto_weight_is_set(s, task);
}

void auto_weight_fill(struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (auto_weight_is_set(s, k)) s->tasks[k].weight = 1;
}

bool auto_weight_depends_on_standardize(const struct task_cfg *t)
{
    return loss_outputs_label(t->loss) && t->weight != 1;
}
