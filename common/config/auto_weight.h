/* tasks.TASK.weight: auto. The settings have 1 in its place, and training may then boost the task
 * (data/feature/task_boost.h). */
#ifndef MTPS_CONFIG_AUTO_WEIGHT_H
#define MTPS_CONFIG_AUTO_WEIGHT_H

#include "common/config/settings.h"

bool auto_weight_is_set(const struct settings *s, size_t task);

/* Whether the task has `weight: auto` in a model of several ranking tasks. Elsewhere auto is the same as a written
 * 1. */
bool auto_weight_applies(const struct settings *s, size_t task);

/* Keeps a resumed run's task weights from changing. Where `s` has `auto` but the run's stored settings `run` have
 * `weight: 1` or `standardize: true`, `s` gets the stored value. *kept lists the replaced keys for which `auto`
 * could have given another model, or is NULL. That text belongs to `s`. `kept` itself may be NULL. */
enum status auto_weight_keep(struct settings *s, const struct settings *run, const char **kept,
                             struct error *err) MUST_USE;
/* Like auto_weight_keep(), given the text of the run's stored configuration. */
enum status auto_weight_keep_stored(struct settings *s, const char *config, const char **kept,
                                    struct error *err) MUST_USE;

/* Whether `standardize: auto` can differ from `standardize: true` for this task. */
bool auto_weight_depends_on_standardize(const struct task_cfg *t);

/* Sets each `weight: auto` to 1, for check_settings(). */
void auto_weight_fill(struct settings *s);

#endif
