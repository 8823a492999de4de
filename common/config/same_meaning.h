/* An entry of hot_start.rename that maps a name to itself, such as {task/click: task/click}, declares
 * that a changed expression means the same as before. The name may be a pattern.
 *
 * Such an entry tends to stay in the configuration, but it speaks only of the change that it came
 * with. So it is *spent* once the checkpoint's own configuration has it. */
#ifndef MTPS_COMMON_CONFIG_SAME_MEANING_H
#define MTPS_COMMON_CONFIG_SAME_MEANING_H

#include "common/base/mem.h"
#include "common/config/settings.h"

/* Whether hot_start.rename has the entry {key: value}. Like one that maps a name to itself, an entry of two names no
 * longer applies once the checkpoint has it. */
bool rename_has_entry(const struct hot_start_cfg *h, const char *key, const char *value);

/* Whether hot_start.rename in `now` maps this name to itself, and the checkpoint's `then` has no such entry yet.
 * `kind` is "counter/", "feature/" or "task/". */
bool same_meaning_is_declared(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

/* Returns the old name that hot_start.rename gives to this name, or NULL. An entry that the checkpoint has too does
 * not count. */
const char *rename_old_name(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                            const char *name);

/* The task of `then` that this task of `now` continues under another name, or NULL. If several tasks load one old task,
 * those with another label only borrow its weights, and get NULL. */
const struct task_cfg *rename_old_task(const struct settings *now, const struct task_cfg *task,
                                       const struct settings *then);
/* Gives rename_old_task() only if both tasks have the same `label`. Another label may be another event, such as a
 * purchase in place of a click, so the usual labels of the old task must not judge it. */
const struct task_cfg *rename_old_task_with_label(const struct settings *now, const struct task_cfg *task,
                                                  const struct settings *then);
/* The name under which `then` has this task of `now`. It is the task's own name unless the task is renamed. */
const char *rename_old_task_name(const struct settings *now, const struct task_cfg *task, const struct settings *then);
/* The name in `now` of this task of `then`. NULL if the task is gone, and a renamed one has taken its name. */
const char *rename_new_task_name(const struct settings *now, const struct settings *then, const struct task_cfg *old);

/* Returns the name in `then` of the bias feature or table `name`, if its retrieval task is renamed, and otherwise
 * NULL. A retrieval task after the first has such a feature and table, which are named after it. */
const char *rename_old_biases(const struct settings *now, const struct settings *then, const char *name);

/* The end of a hint, "set hot_start.rename={...}", with an entry that is not spent. A failed
 * allocation shows in the arena. */
const char *same_meaning_hint(struct arena *arena, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

#endif
