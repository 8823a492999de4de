/* Settles `tasks.TASK.own_dim: auto`, the width of a task's own embeddings, for a run that continues from a
 * checkpoint.
 *
 * A width above 0 replaces `auto` in the effective configuration. So where a stored configuration still has `auto`,
 * it means 0, as in a run from scratch. If `config`, the checkpoint's configuration, cannot be parsed, other code
 * reports that. */
#ifndef MTPS_CONFIG_LOAD_OWN_DIM_H
#define MTPS_CONFIG_LOAD_OWN_DIM_H

#include "common/config/settings.h"

/* The width of the task-specific embeddings (own_dim) of a task that a hot start adds. A few dimensions let the task
 * quickly learn which ids matter to it, whereas a single bias for each id is too little. */
enum { OWN_DIM_ADDED = 4 };

/* Resolves `own_dim: auto`, the width of a task's own embeddings, to the width that the task of the same name has in
 * `then`, a checkpoint's settings. It becomes 0 if there is no such task, or if `then` is NULL. */
enum status own_dim_keep(struct settings *s, const struct settings *then, struct error *err) MUST_USE;

/* Settles each task's own_dim for a hot start, given the checkpoint's configuration `config`. Old tasks keep their
 * width, even if hot_start.rename renames them, and new tasks get embeddings of their own. This holds even if no
 * weights are loaded, so that every hot_start.mode trains the same model. */
enum status own_dim_for_hot_start(struct settings *s, const char *config, struct error *err) MUST_USE;

/* Whether the model's tasks can have embeddings of their own. */
bool own_dim_is_possible(const struct settings *s);

/* Settles each task's own_dim for a new network on imported vectors. In a model of several tasks, a rare one gets
 * embeddings of its own, since it could hardly move the imported ones. Several epochs would overfit those, unless they
 * stop early. `width` returns what a task should get, which is 0 unless it is rare. */
typedef size_t own_dim_of_task(void *arg, const struct settings *s, const struct task_cfg *task);
enum status own_dim_for_import(struct settings *s, own_dim_of_task *width, void *arg, struct error *err) MUST_USE;

#endif
