#include "cli/compare/compare_metric.h"

#include <string.h>

#include "cli/compare/compare_summary.h"
#include "common/base/containers/buffer.h"

static enum status refuse(const char *name, struct buffer *others, struct error *err)
{
    error_set(err, ST_USAGE, "--metric: no task reports '%s'", name);
    error_hint(err, ST_USAGE, "choose one of %s", others->n ? others->text : "the tasks' metrics");
    buffer_close(others);
    return ST_USAGE;
}

static bool fits_a_task(size_t metric, const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (metric_fits(metric, s->tasks[k].loss)) return true;
    return false;
}

enum status compare_metric_expect(const char *name, const struct settings *s, struct error *err)
{
    /* Retrieval and named scores have further metrics, whose names are in no list, so any name is accepted. */
    if (!name || s->retrieve || s->ranking.scores.n) return ST_OK;
    const size_t metric = metric_find(name);
    if (metric == SIZE_MAX || !fits_a_task(metric, s)) {
        struct buffer others = {0};
        for (size_t i = 0; metric_entries[i]; i++)
            if (fits_a_task(i, s))
                buffer_printf(&others, "%s%s%s", others.n ? ", " : "", metric_names[i],
                              metric_entries[i]->has_k ? "@K" : "");
        return refuse(name, &others, err);
    }
    if (!metric_entries[metric]->by_group || s->data.group.text) return ST_OK;
    error_set(err, ST_USAGE, "--metric: %s is a mean over groups of rows, but data.group is not set", name);
    return error_hint(err, ST_USAGE, "name the column of the user or the request, as in --set data.group=user_id");
}

enum status compare_metric_check(const struct compare *c, struct error *err)
{
    const char *name = c->args->metric;
    struct task_metrics *tasks;
    size_t n;
    if (!name) return ST_OK;
    TRY(compare_tasks(c, c->on[0], &tasks, &n, err));
    for (size_t t = 0; t < n; t++)
        if (tasks[t].n && !strcmp(compare_main_metric(c, &tasks[t]), name)) return ST_OK;
    if (!n) return ST_OK;
    struct buffer others = {0};
    for (size_t k = 0; k < tasks->n; k++) buffer_printf(&others, "%s%s", k ? ", " : "", tasks->metrics[k]);
    return refuse(name, &others, err);
}
