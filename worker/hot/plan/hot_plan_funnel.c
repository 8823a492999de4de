/* Warns if a hot start changes the funnel in a way that disturbs old tasks. In ESMM and AITM a task's score depends
 * on the tasks before it in the funnel, so changing those changes its scores even if it is frozen. In any other
 * model, the task's output is only shifted to the mean of its new labels. */
#include <math.h>

#include "worker/hot/plan/hot_plan_impl.h"

/* The shift of an old task's output bias that is worth a warning. It changes small probabilities by about a fifth. */
static const double NOTABLE_SHIFT = 0.2;

/* Returns the tasks that come before this one in the funnel. A task outside the funnel has none. */
static struct sizes_cfg steps_before(const struct graph *g, size_t task)
{
    struct sizes_cfg steps = g->steps;
    for (steps.n = 0; steps.n < g->steps.n; steps.n++)
        if (steps.v[steps.n] == task) return steps;
    return (struct sizes_cfg){0};
}

static bool has_loaded_tensor(const struct planning *pl, size_t task)
{
    for (size_t i = pl->p->n_tables; i < pl->now.n; i++) {
        const struct hot_target *t = &pl->p->targets[i];
        if (t->action == HOT_LOADED && (t->task == task || t->task == SIZE_MAX) && t->block) return true;
    }
    return false;
}

/* Says how the tasks before an old task in the funnel have changed, or gives NULL. */
static const char *other_steps(struct planning *pl, size_t task)
{
    const struct hot_task *tasks = pl->changes->tasks;
    const struct sizes_cfg now = steps_before(pl->now.graph.graph, task),
                           then = steps_before(pl->then.graph.graph, tasks[task].old);
    bool are_same = now.n == then.n;
    for (size_t i = 0; i < now.n; i++) {
        const char *step = pl->now.settings->tasks[now.v[i]].name;
        if (tasks[now.v[i]].old == SIZE_MAX)
            return hot_text(pl,
                            "it now follows the new task %s, which changes its scores even if it is frozen; "
                            "to keep them, leave %s out of model.funnel",
                            step, step);
        are_same = are_same && tasks[now.v[i]].old == then.v[i];
    }
    /* No warning about the funnel is needed if the preceding tasks are unchanged, or if the old model's scores do
     * not depend on them. A task whose output layer is initialised anew gets a different warning. */
    if (are_same || tasks[task].other_output || !hot_graph_couples_steps(pl->then.graph.graph)) return NULL;
    return "it now follows other steps of model.funnel, which changes its scores even if it is frozen";
}

void hot_note_funnel(struct planning *pl)
{
    if (!pl->changes || !pl->now.graph.graph->steps.n) return;
    const bool is_coupled = hot_graph_couples_steps(pl->now.graph.graph);
    for (size_t k = 0; k < pl->now.settings->n_tasks; k++) {
        const struct hot_task *t = &pl->changes->tasks[k];
        if (t->old == SIZE_MAX || pl->p->new_task[k] || !has_loaded_tensor(pl, k)) continue;
        if (!is_coupled && fabs(t->bias_shift) < NOTABLE_SHIFT) continue;
        const char *reason = other_steps(pl, k);
        if (reason) hot_note_once(pl, (struct hot_note){t->note.name, "moved", reason, true});
    }
}
