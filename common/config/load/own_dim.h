/* What tasks.TASK.own_dim: auto stands for when a run continues from a checkpoint.
 *
 * The effective configuration gets each number above 0. So in a stored configuration auto means 0,
 * as in a cold start. A `config` that cannot be parsed is left for its other readers to report. */
#ifndef MTPS_CONFIG_LOAD_OWN_DIM_H
#define MTPS_CONFIG_LOAD_OWN_DIM_H

#include "common/config/settings.h"

/* The own_dim of a task that a hot start adds. A hidden layer soon learns from such embeddings which ids matter to
 * the task. A mere bias for each id does not. */
enum { OWN_DIM_ADDED = 4 };

/* Gives each task with `own_dim: auto` the value of the task of its name in the stored settings `then`. Without such
 * a task, or if `then` is NULL, it gets 0. */
enum status own_dim_keep(struct settings *s, const struct settings *then, struct error *err) MUST_USE;

/* Settles each task's own_dim for a hot start from the stored text `config`: old tasks keep theirs, also through
 * hot_start.rename, and new tasks get embeddings. This holds even if nothing is loaded, so that all modes train the
 * same model. */
enum status own_dim_for_hot_start(struct settings *s, const char *config, struct error *err) MUST_USE;

#endif
