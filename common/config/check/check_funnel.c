/* model.funnel: the steps as tasks, and the scores that follow from them. */
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"

/* Where step i was written: in the list, or the list itself. */
static struct origin step_at(const struct settings *s, size_t i)
{
    const struct node *list = config_node(s, "model.funnel");
    bool has = list && list->kind == NODE_LIST && i < list->n;
    return has ? list->items[i]->at : s->model.funnel.at;
}

static enum status check_step(const struct settings *s, size_t i, struct error *err)
{
    const struct list_cfg *f = &s->model.funnel;
    size_t k = 0;
    while (k < s->n_tasks && strcmp(s->tasks[k].name, f->v[i]) != 0) k++;
    if (k == s->n_tasks) return config_unknown_task(s, step_at(s, i), "model.funnel", f->v[i], NULL, err);
    for (size_t j = 0; j < i; j++) {
        if (s->model.steps.v[j] != k) continue;
        config_fail(err, step_at(s, i), "model.funnel: task '%s' is given twice", f->v[i]);
        return error_hint(err, ST_USAGE, "list each task only once");
    }
    s->model.steps.v[i] = k;
    return ST_OK;
}

/* "buy|click" must not be a task's name. */
static enum status check_score(const struct settings *s, const char *name, size_t step,
                               struct error *err)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (strcmp(s->tasks[k].name, name) != 0) continue;
        config_fail(err, step_at(s, step), "model.funnel: the task name '%s' clashes with the "
                                           "name of a conditional score that the funnel adds", name);
        return error_hint(err, ST_USAGE, "choose another name for the task");
    }
    return ST_OK;
}

static enum status fill_scores(struct settings *s, struct error *err)
{
    const struct sizes_cfg *steps = &s->model.steps;
    s->scores = arena_take(s->arena, s->n_tasks + steps->n + 1, sizeof *s->scores);
    if (!s->scores) return config_no_memory(err);
    for (size_t k = 0; k < s->n_tasks; k++)
        s->scores[s->n_scores++] = (struct score_cfg){s->tasks[k].name, k, SCORE_OF_TASK};
    for (size_t i = 1; i < steps->n; i++) {
        const char *name = arena_printf(s->arena, "%s|%s", s->model.funnel.v[i],
                                        s->model.funnel.v[i - 1]);
        if (!name) return config_no_memory(err);
        TRY(check_score(s, name, i, err));
        s->scores[s->n_scores++] =
            (struct score_cfg){name, steps->v[i], (ptrdiff_t)steps->v[i - 1]};
    }
    return ST_OK;
}

enum status check_funnel(struct settings *s, struct error *err)
{
    const struct list_cfg *f = &s->model.funnel;
    if (f->n == 1) {
        config_fail(err, f->at, "model.funnel: a funnel needs at least two tasks");
        return error_hint(err, ST_USAGE, "list task names in funnel order, for example [click, "
                                         "buy]");
    }
    s->model.steps.v = arena_take(s->arena, f->n + 1, sizeof *s->model.steps.v);
    if (!s->model.steps.v) return config_no_memory(err);
    for (size_t i = 0; i < f->n; i++) TRY(check_step(s, i, err));
    s->model.steps.n = f->n;
    return fill_scores(s, err);
}
