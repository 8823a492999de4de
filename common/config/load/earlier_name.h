/* Applies hot_start.rename to YAML trees that are not converted to settings yet. same_meaning.h does so for
 * settings. */
#ifndef MTPS_CONFIG_LOAD_EARLIER_NAME_H
#define MTPS_CONFIG_LOAD_EARLIER_NAME_H

struct node;

/* The name that a task of the tree `written` has in a checkpoint's tree `earlier`, which may be NULL. */
const char *earlier_task_name(const struct node *written, const struct node *earlier, const char *task);

#endif
