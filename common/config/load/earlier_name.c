#include "common/config/load/earlier_name.h"

#include <string.h>

#include "common/config/config.h"

/* Returns NAME for a text of the form "task/NAME", and otherwise NULL. */
static const char *task_in(const struct node *text)
{
    static const char prefix[] = "task/";
    if (text->kind != NODE_SCALAR || strncmp(text->text, prefix, strlen(prefix)) != 0) return NULL;
    return text->text + strlen(prefix);
}

/* The old name that the tree's hot_start.rename gives to the task, or NULL. */
static const char *declared_name(const struct node *root, const char *task)
{
    const struct node *hot_start = root ? node_get(root, "hot_start") : NULL;
    const struct node *rename = hot_start ? node_get(hot_start, "rename") : NULL;
    for (size_t i = 0; rename && rename->kind == NODE_MAP && i < rename->n; i++) {
        const char *name = task_in(rename->keys[i]);
        if (name && !strcmp(name, task)) return task_in(rename->items[i]);
    }
    return NULL;
}

/* Ignores a rename that is also in hot_start.rename of the checkpoint's own configuration. The checkpoint's run has
 * applied it, so the checkpoint has the new name already. */
const char *earlier_task_name(const struct node *written, const struct node *earlier, const char *task)
{
    const char *old = declared_name(written, task), *spent = declared_name(earlier, task);
    return old && !(spent && !strcmp(spent, old)) ? old : task;
}
