#include "common/config/check/stop_rule.h"

#include <assert.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "common/config/same_meaning.h"
#include "common/kinds/loss.h"

/* When mtps replaces a key of train.early_stop, it stores one of these texts as the key's origin, in place of the
 * name of a configuration file. A task whose origin is CHOSEN may be replaced again once the hot start's checkpoint
 * is known. */
static const char CHOSEN[] = "the hot start", RENAMED[] = "hot_start.rename";

const char *stop_rule_metric(bool is_binary)
{
    return is_binary ? "logloss" : "rmse";
}

/* ---- rules ---- */

struct stop_rule stop_rule_of(const struct settings *s)
{
    return (struct stop_rule){s->train.early_stop_task, s->train.early_stop_metric};
}

struct stop_rule stop_rule_for_task(const struct settings *s, const struct task_cfg *t)
{
    return (struct stop_rule){t->name, loss_is_retrieval(t->loss)
                                           ? arena_printf(s->arena, "recall@%zu", s->metrics.top_k.v[0])
                                           : stop_rule_metric(loss_is_binary(t->loss))};
}

bool stop_rule_suits(const struct settings *s, struct stop_rule rule)
{
    struct settings trial = *s;
    trial.train.early_stop_task = rule.task;
    trial.train.early_stop_metric = rule.metric;
    return check_stop_task(&trial, &(struct error){0}) == ST_OK;
}

static bool has_origin(const struct settings *s, const char *key, const char *origin)
{
    bool is_default;
    const char *file = config_origin(s, key, &is_default).file;
    return file && !strcmp(file, origin);
}

/* Sets `task` or `metric` of train.early_stop in the effective configuration, and points *member to the text. */
static enum status put_key(struct settings *s, const char *key, const char *text, const char *origin,
                           const char **member, struct error *err)
{
    const struct origin at = {.file = origin};
    const char *copy = text ? arena_strdup(s->arena, text) : NULL;
    struct node *value = copy ? node_scalar(s->arena, copy, strlen(copy), false, at) : NULL;
    if (!value || !node_put(s->arena, config_node(s, "train.early_stop"), key, at, value)) return config_no_memory(err);
    *member = copy;
    return ST_OK;
}

static enum status put_task(struct settings *s, const char *task, const char *origin, struct error *err)
{
    return put_key(s, "task", task, origin, &s->train.early_stop_task, err);
}

static enum status put_metric(struct settings *s, const char *metric, struct error *err)
{
    return put_key(s, "metric", metric, CHOSEN, &s->train.early_stop_metric, err);
}

enum status stop_rule_put(struct settings *s, struct stop_rule rule, struct error *err)
{
    TRY(put_task(s, rule.task, CHOSEN, err));
    return put_metric(s, rule.metric, err);
}

bool stop_rule_is_open(const struct settings *s)
{
    return s->train.early_stop && has_origin(s, STOP_TASK_KEY, CHOSEN);
}

bool stop_rule_is_replaced(const struct settings *s)
{
    return s->train.early_stop && (has_origin(s, STOP_METRIC_KEY, CHOSEN) || has_origin(s, STOP_TASK_KEY, RENAMED));
}

/* ---- replacing ---- */

/* The task that has this score, or NULL. */
static const struct task_cfg *task_of_score(const struct settings *s, const char *name)
{
    for (size_t i = 0; i < s->n_scores; i++)
        if (!strcmp(s->scores[i].name, name)) return &s->tasks[s->scores[i].task];
    return NULL;
}

static const char *old_name(const struct settings *s, size_t task)
{
    const char *name = s->tasks[task].name;
    const char *old = rename_old_name(&s->hot_start, &(struct hot_start_cfg){0}, "task/", name);
    return old ? old : name;
}

/* Returns the score that had this name before hot_start.rename, or NULL. A funnel's score, like `buy|click`, has two
 * tasks in its name. */
static const struct score_cfg *score_once_named(const struct settings *s, const char *name)
{
    for (const struct score_cfg *c = s->scores; c < s->scores + s->n_scores; c++) {
        const char *old = old_name(s, c->task);
        if (c->given != SCORE_OF_TASK) old = arena_printf(s->arena, "%s|%s", old, old_name(s, (size_t)c->given));
        if (old && !strcmp(old, name)) return c;
    }
    return NULL;
}

/* Whether an unknown task name in train.early_stop is probably a typo: it resembles a known name, or was given with
 * --set. Otherwise it is taken for the name of a task that has been removed. */
static bool is_mistyped(const struct settings *s, const char *name)
{
    bool is_near = nearest_word(name, (const char *[]){"mean"}, 1);
    for (size_t k = 0; k < s->n_tasks; k++)
        is_near |= nearest_word(name, (const char *[]){s->tasks[k].name}, 1) != NULL;
    return is_near || has_origin(s, STOP_TASK_KEY, "--set");
}

/* Whether the run may begin with a hot start. A followed job needs no hot_start.from for that, since it hot-starts
 * from its own checkpoint. */
static bool starts_hot(const struct settings *s)
{
    return s->hot_start.given && (s->hot_start.from || s->follow.enabled);
}

enum status stop_rule_adapt(struct settings *s, struct error *err)
{
    const char *name = s->train.early_stop_task;
    assert(s->tasks && s->n_tasks > 0);
    if (!starts_hot(s) || stop_rule_suits(s, stop_rule_of(s))) return ST_OK;
    if (!strcmp(name, "mean")) return stop_rule_put(s, stop_rule_for_task(s, s->tasks), err);
    const struct task_cfg *t = task_of_score(s, name);
    const struct score_cfg *renamed = t ? NULL : score_once_named(s, name);
    if (renamed) {
        t = &s->tasks[renamed->task];
        TRY(put_task(s, renamed->name, RENAMED, err));
    }
    if (t) return stop_rule_suits(s, stop_rule_of(s)) ? ST_OK : put_metric(s, stop_rule_for_task(s, t).metric, err);
    return is_mistyped(s, name) ? ST_OK : stop_rule_put(s, stop_rule_for_task(s, s->tasks), err);
}
