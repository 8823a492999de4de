/* The task and the metric that stop a hot start whose train.early_stop does not suit its tasks.
 *
 * That key was written for the old model, often by `mtps init`. No metric suits the mean of a click
 * and an added amount, and a task that the key names may be renamed or removed. Loading replaces
 * such a rule by one that suits (docs/spec/hot-start-rules.md), and the checkpoint may then choose
 * another task (load/hot_stop.h). The effective configuration has the result, so a stored one never
 * needs a replacement. */
#ifndef MTPS_CONFIG_CHECK_STOP_RULE_H
#define MTPS_CONFIG_CHECK_STOP_RULE_H

#include "common/config/settings.h"

#define STOP_TASK_KEY "train.early_stop.task"
#define STOP_METRIC_KEY "train.early_stop.metric"

struct stop_rule {
    const char *task, *metric;
};

/* The metric by which a ranking task stops a hot start. */
const char *stop_rule_metric(bool is_binary);

/* Whether a hot start has replaced the written task or metric of train.early_stop, which a run from scratch would
 * refuse. */
bool stop_rule_is_replaced(const struct settings *s);

/* ---- inside common/config ---- */

/* check.c: refuses an early stopping whose task is unknown, or does not have its metric. */
enum status check_stop_task(const struct settings *s, struct error *err) MUST_USE;

/* In a hot start, replaces a task or metric of train.early_stop that does not suit the tasks. It leaves a mistyped
 * task as it is. */
enum status stop_rule_adapt(struct settings *s, struct error *err) MUST_USE;
/* Whether train.early_stop, as written, gives no task to follow, so that the hot start's checkpoint may still choose
 * one. */
bool stop_rule_is_open(const struct settings *s);

struct stop_rule stop_rule_of(const struct settings *s);
/* Returns the early stopping rule that follows this task. Its metric is NULL if memory is short, which
 * stop_rule_put() reports. */
struct stop_rule stop_rule_for_task(const struct settings *s, const struct task_cfg *t);
/* Whether an early stopping rule suits the tasks. Its metric must be a known one. */
bool stop_rule_suits(const struct settings *s, struct stop_rule rule);
/* Sets the task and metric of train.early_stop, in the settings and their effective tree. stop_rule_is_open() is
 * then true. */
enum status stop_rule_put(struct settings *s, struct stop_rule rule, struct error *err) MUST_USE;

#endif
