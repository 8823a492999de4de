/* tasks.TASK.weight: auto. The settings have 1 in its place, and training may then boost the task
 * (data/feature/task_boost.h). */
#ifndef MTPS_CONFIG_AUTO_WEIGHT_H
#define MTPS_CONFIG_AUTO_WEIGHT_H

#include "common/config/settings.h"

bool auto_weight_is_set(const struct settings *s, size_t task);

/* Whether it is set, in a model of several ranking tasks. Elsewhere it is the same as a written 1. */
bool auto_weight_applies(const struct settings *s, size_t task);

/* A begun run keeps its weights, which are a part of its statistics. So where `run` has `weight: 1` or
 * `standardize: true`, and `s` has auto, `s` gets the run's value. *kept names those keys for which auto
 * could give another model, or is NULL. It belongs to `s`, and `kept` may be NULL. */
enum status auto_weight_keep(struct settings *s, const struct settings *run, const char **kept,
                             struct error *err) MUST_USE;
/* The same for a run's stored configuration. */
enum status auto_weight_keep_stored(struct settings *s, const char *config, const char **kept,
                                    struct error *err) MUST_USE;

/* If not, `standardize: auto` and true are the same. */
bool auto_weight_depends_on_standardize(const struct task_cfg *t);

/* For check_settings(). */
void auto_weight_fill(struct settings *s);

#endif
