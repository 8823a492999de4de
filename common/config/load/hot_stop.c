#include "common/config/load/hot_stop.h"

#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/config/check/stop_rule.h"
#include "common/config/config.h"
#include "common/config/decisions.h"
#include "common/config/same_meaning.h"

/* ---- choosing ---- */

static bool has_task(const struct settings *s, const char *name)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!strcmp(s->tasks[k].name, name)) return true;
    return false;
}

static const struct task_cfg *first_new_task(const struct settings *s, const struct settings *then)
{
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        const char *old = rename_old_name(&s->hot_start, &then->hot_start, "task/", t->name);
        if (!has_task(then, old ? old : t->name)) return t;
    }
    return NULL;
}

/* Whether the run can go on with the task and metric of the checkpoint's early stopping. They must suit its tasks,
 * and it must have the settings that the metric needs: data.group, or the same metrics.top_k. */
static bool old_rule_suits(const struct settings *s, const struct settings *then)
{
    if (!then->train.early_stop) return false;
    const bool has_k = strchr(then->train.early_stop_metric, '@');
    return stop_rule_suits(s, stop_rule_of(then)) && (!settings_stop_by_group(then) || s->data.group.text) &&
           (!has_k || node_equal(config_node(s, "metrics.top_k"), config_node(then, "metrics.top_k")));
}

/* Chooses the task and metric of early stopping. It follows the first task that the hot start adds. If none is
 * added, it keeps the checkpoint's rule, or else follows the first task. So a resume keeps its rule, and so do the
 * daily runs after the one that added a task. */
static struct stop_rule choose(const struct settings *s, const struct settings *then, enum inheritance how)
{
    if (!then) return stop_rule_for_task(s, s->tasks);
    const struct task_cfg *added = how == INHERIT_WEIGHTS ? first_new_task(s, then) : NULL;
    if (!added && old_rule_suits(s, then)) return stop_rule_of(then);
    return stop_rule_for_task(s, added ? added : s->tasks);
}

/* Parses a checkpoint's configuration. *then stays NULL if the text is NULL or invalid. An invalid text is no error
 * here, because the code that loads the checkpoint reports it. */
static enum status parse(const char *config, struct settings **then, struct error *err)
{
    const bool lacks_memory =
        config && settings_parse(config, "checkpoint", NULL, 0, then, &(struct error){0}) == ST_NOMEM;
    return lacks_memory ? config_no_memory(err) : ST_OK;
}

enum status hot_stop_inherit(struct settings *s, const char *config, enum inheritance how, struct error *err)
{
    struct settings *then = NULL;
    if (!stop_rule_is_open(s)) return ST_OK;
    TRY(parse(config, &then, err));
    enum status st = stop_rule_put(s, choose(s, then, how), err);
    if (st == ST_OK && s->holdout && s->holdout->train.early_stop) st = stop_rule_put(s->holdout, stop_rule_of(s), err);
    settings_destroy(then);
    return st;
}

/* Returns the task and metric of train.early_stop as the user has written them. Each is NULL if its key is absent.
 * The task is also NULL if it is written as `mean`. */
static struct stop_rule written_rule(const struct settings *s)
{
    if (!s->tree->written) return (struct stop_rule){0};
    const struct node *stop = node_get(node_get(s->tree->written, "train"), "early_stop");
    const struct node *task = node_get(stop, "task"), *metric = node_get(stop, "metric");
    return (struct stop_rule){task && strcmp(task->text, "mean") != 0 ? task->text : NULL,
                              metric ? metric->text : NULL};
}

/* ---- telling ---- */

static void tell_replaced(const struct settings *s)
{
    const struct stop_rule rule = stop_rule_of(s);
    const char *why = "the written rule does not suit the tasks of the hot start";
    decisions_put(s, (struct decision){STOP_TASK_KEY, DECIDED_TEXT(rule.task), .key = STOP_TASK_KEY}, "%s", why);
    decisions_put(s, (struct decision){STOP_METRIC_KEY, DECIDED_TEXT(rule.metric), .key = STOP_METRIC_KEY}, "%s", why);
    const char *unknown = stop_rule_is_open(s) ? written_rule(s).task : NULL;
    char cause[140] = "train.early_stop does not suit the tasks of this hot start";
    if (unknown) snprintf(cause, sizeof cause, STOP_TASK_KEY ": there is no task '%.60s'", unknown);
    log_line(LOG_WARN, "config",
             "%s, so the %s of task %s now stops the training; "
             "to confirm this, set " STOP_TASK_KEY " to %s and " STOP_METRIC_KEY " to %s",
             cause, rule.metric, rule.task, rule.task, rule.metric);
}

static void tell_changed(const struct settings *s, const struct settings *then)
{
    const struct stop_rule now = stop_rule_of(s);
    if (!then->train.early_stop || !strcmp(now.task, "mean")) return;
    if (strcmp(now.task, then->train.early_stop_task) != 0 || strcmp(now.metric, then->train.early_stop_metric) != 0)
        log_line(LOG_INFO, "config", "the %s of task %s now stops the training", now.metric, now.task);
}

void hot_stop_tell(const struct settings *s, const char *config)
{
    struct settings *then = NULL;
    if (!s->train.early_stop || s->follow.enabled) return;
    if (stop_rule_is_replaced(s))
        tell_replaced(s);
    else if (parse(config, &then, &(struct error){0}) == ST_OK && then)
        tell_changed(s, then);
    settings_destroy(then);
}
