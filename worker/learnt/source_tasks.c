#include "worker/learnt/source_tasks.h"

#include <stdio.h>
#include <string.h>

#include "common/config/same_meaning.h"
#include "data/prepared/learnt/record.h"
#include "data/prepared/read/label_uses.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_names.h"

const struct task_cfg *source_task_of(const struct settings *now, const struct task_cfg *task,
                                      const struct settings *then)
{
    const struct task_cfg *old = rename_old_task(now, task, then);
    if (old) return old;
    for (const struct task_cfg *t = then->tasks; t < then->tasks + then->n_tasks; t++)
        if (!strcmp(t->name, task->name) && !strcmp(t->label.text, task->label.text)) return t;
    return NULL;
}

const double *source_task_rates(const struct session *s, size_t task)
{
    const struct settings *settings = s->spec.settings;
    char name[HOT_NAME];
    if (!s->hot || !settings->hot_start.from) return NULL;
    snprintf(name, sizeof name, "fit/task/%s", settings->tasks[task].name);
    const struct named_array *a = hot_past_task(&(struct hot_past){settings, s->hot}, name);
    return a && a->type == DTYPE_F64 && a->rows >= 2 ? a->data : NULL;
}

static uint64_t tasks_of_age(const struct session *s, bool are_old)
{
    const struct settings *settings = s->spec.settings;
    uint64_t tasks = 0;
    if (settings->hot_start.mode == HOT_COLD) return 0;
    for (size_t k = 0; k < settings->n_tasks && k < MOST_RULED_TASKS; k++)
        if (settings->tasks[k].weight > 0 && (source_task_rates(s, k) != NULL) == are_old) tasks |= learnt_task_bit(k);
    return tasks;
}

uint64_t source_tasks_old(const struct session *s)
{
    return tasks_of_age(s, true);
}

uint64_t source_tasks_added(const struct session *s)
{
    return tasks_of_age(s, true) ? tasks_of_age(s, false) : 0;
}
