/* Expands what a configuration file may shorten or leave out. All of it is written out before the tree becomes
 * settings, so checkpoints and bundles have only the long forms, which every release reads. The trees are not
 * checked yet, and their errors are reported later. Inside common/config only. */
#ifndef MTPS_CONFIG_LOAD_SHORT_FORMS_H
#define MTPS_CONFIG_LOAD_SHORT_FORMS_H

#include "common/config/config.h"

/* Expands the short forms of `model`, `features`, `tasks` and data.valid in one layer of a configuration, such as a
 * file. */
enum status short_forms_expand(struct arena *a, struct node *layer, struct error *err) MUST_USE;

/* Turns a task that is written without a value, `like:`, into `like: {}`. YAML would read it as null, which removes
 * a task; only an explicit `null` should do that. */
enum status short_forms_keep_bare_tasks(struct arena *a, struct node *layer, struct error *err) MUST_USE;

/* Adds the tasks' labels, the version and the data formats that follow from the configuration, once its files and
 * options are merged. */
enum status short_forms_complete(struct arena *a, struct node *root, struct error *err) MUST_USE;

/* Adds the default layer sizes that the model's type needs and the file leaves out (presets/model_sizes.c). */
enum status model_sizes_add(struct arena *a, struct node *root, struct error *err) MUST_USE;

/* Refuses expressions that parse but are surely mistakes, such as `where: 0.2`, which is true for every row, or a
 * date without quotes (constants.c). `stored` is the path of a run's stored configuration, or NULL; values from that
 * file are not checked. */
enum status constants_check(const struct settings *s, const struct node *root, const char *stored,
                            struct error *err) MUST_USE;

#endif
