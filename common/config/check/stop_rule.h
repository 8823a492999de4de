/* Replaces the task and metric of train.early_stop in a hot start, if they no longer suit the model's tasks.
 *
 * That key was written for the old model, often by `mtps init`. It may name a task that has been renamed or removed.
 * Or it follows the mean over all tasks, which has no common metric once a regression task is added to a click task.
 * Loading replaces such a rule by one that suits (docs/spec/hot-start-rules.md), and another task may be chosen once
 * the checkpoint is known (load/hot_stop.h). The effective configuration has the result, so a stored one never needs
 * a replacement. */
#ifndef MTPS_CONFIG_CHECK_STOP_RULE_H
#define MTPS_CONFIG_CHECK_STOP_RULE_H

#include "common/config/settings.h"

#define STOP_TASK_KEY "train.early_stop.task"
#define STOP_METRIC_KEY "train.early_stop.metric"

struct stop_rule {
    const char *task, *metric;
};

/* The metric that early stopping watches in a hot start, for a binary task or for a regression. */
const char *stop_rule_metric(bool is_binary);

/* Whether the task or metric that the user wrote in train.early_stop did not suit the tasks, and has been replaced.
 * Only a hot start does that; a run from scratch refuses such a setting. */
bool stop_rule_is_replaced(const struct settings *s);

/* ---- inside common/config ---- */

/* check.c: refuses an early stopping whose task is unknown, or does not have its metric. */
enum status check_stop_task(const struct settings *s, struct error *err) MUST_USE;

/* In a hot start, replaces a task or metric of train.early_stop that does not suit the tasks. It leaves a mistyped
 * task as it is. */
enum status stop_rule_adapt(struct settings *s, struct error *err) MUST_USE;
/* Whether mtps, and not the user, has chosen the task that train.early_stop follows. The choice may then still
 * change once the hot start's checkpoint is known. */
bool stop_rule_is_open(const struct settings *s);

struct stop_rule stop_rule_of(const struct settings *s);
/* Returns the early stopping rule that follows this task. Its metric is NULL if memory is short, which
 * stop_rule_put() reports. */
struct stop_rule stop_rule_for_task(const struct settings *s, const struct task_cfg *t);
/* Whether an early stopping rule suits the tasks. Its metric must be a known one. */
bool stop_rule_suits(const struct settings *s, struct stop_rule rule);
/* Sets the task and metric of train.early_stop, in the settings and in the effective configuration. They are marked
 * as chosen by mtps, so stop_rule_is_open() is then true. */
enum status stop_rule_put(struct settings *s, struct stop_rule rule, struct error *err) MUST_USE;

#endif
