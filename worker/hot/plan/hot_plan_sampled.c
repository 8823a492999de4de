/* Handles a hot start that changes the tasks, on files from which negative rows were dropped beforehand
 * (data.negatives.sampled). To undo that sampling, training weights up each row that is negative in all the labels
 * by which the files were sampled. By default those are the labels of all binary tasks, so adding or removing a task
 * changes which rows are weighted up. Only the user knows whether the files are now sampled by the new tasks too. */
#include "worker/hot/plan/hot_plan_impl.h"

static bool was_decisive(const struct planning *pl, const struct hot_task *task)
{
    const struct sizes_cfg *then = &pl->p->then->data.negatives.decisive;
    if (task->other_labels) return false;
    for (size_t i = 0; i < then->n; i++)
        if (then->v[i] == task->old) return true;
    return false;
}

static bool has_same_negatives(const struct planning *pl)
{
    const struct sizes_cfg *now = &pl->now.settings->data.negatives.decisive;
    for (size_t i = 0; i < now->n; i++)
        if (!was_decisive(pl, &pl->changes->tasks[now->v[i]])) return false;
    return now->n == pl->p->then->data.negatives.decisive.n;
}

static const char *old_task_names(struct planning *pl)
{
    const struct settings *then = pl->p->then;
    const struct sizes_cfg *tasks = &then->data.negatives.decisive;
    const char *names = "";
    for (size_t i = 0; i < tasks->n; i++)
        names = hot_text(pl, "%s%s%s", names, i ? ", " : "", then->tasks[tasks->v[i]].name);
    return names;
}

void hot_note_sampled(struct planning *pl)
{
    const struct negatives_cfg *now = &pl->now.settings->data.negatives;
    if (!pl->changes || hot_is_pretrained(pl->p) || now->tasks.n) return;
    if (now->sampled == 1 || pl->p->then->data.negatives.sampled == 1) return;
    if (has_same_negatives(pl)) return;
    const char *reason =
        hot_text(pl,
                 "the checkpoint's files were sampled by the labels of [%s], but other labels now decide "
                 "which rows are weighted, which can bias all tasks; "
                 "list the tasks whose positive rows were all kept in this key",
                 old_task_names(pl));
    hot_note_once(pl, (struct hot_note){"data.negatives.tasks", "changed", reason, true});
}
