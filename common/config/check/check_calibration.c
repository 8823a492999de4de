/* Validates calibration.tasks. calibration.by names a feature, which cannot be checked without the data's schema. */
#include <string.h>

#include "common/config/config.h"
#include "common/kinds/loss.h"

static bool is_listed(const struct list_cfg *list, const char *name)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->v[i], name) == 0) return true;
    return false;
}

static enum status check_task(const struct settings *s, const char *name, struct error *err)
{
    const struct origin at = s->calibration.tasks.at;
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (strcmp(t->name, name) != 0) continue;
        if (loss_is_binary(t->loss)) return ST_OK;
        config_fail(err, at, "calibration.tasks: the loss of task '%s' is not bce", name);
        return error_hint(err, ST_USAGE, "only probabilities are calibrated: remove it from the list");
    }
    return config_unknown_task(s, at, "calibration.tasks", name, NULL, err);
}

static enum status check_whole_funnel(const struct settings *s, struct error *err)
{
    const struct list_cfg *tasks = &s->calibration.tasks, *steps = &s->model.funnel;
    for (size_t i = 1; i < steps->n; i++) {
        if (is_listed(tasks, steps->v[i]) == is_listed(tasks, steps->v[0])) continue;
        config_fail(err, tasks->at, "calibration.tasks: the list has only one of the funnel's steps '%s' and '%s'",
                    steps->v[0], steps->v[i]);
        return error_hint(err, ST_USAGE, "list all steps of model.funnel, or none");
    }
    return ST_OK;
}

enum status check_calibration(const struct settings *s, struct error *err)
{
    const struct calibration_cfg *c = &s->calibration;
    if (!c->given) return ST_OK;
    for (size_t i = 0; i < c->tasks.n; i++) TRY(check_task(s, c->tasks.v[i], err));
    return check_whole_funnel(s, err);
}
