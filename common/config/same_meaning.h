/* An entry of hot_start.rename that maps a name to itself, such as {task/click: task/click}, declares
 * that a changed expression means the same as before. The name may be a pattern.
 *
 * Such an entry tends to stay in the configuration, but it speaks only of the change that it came
 * with. So it is *spent* once the checkpoint's own configuration has it. */
#ifndef MTPS_COMMON_CONFIG_SAME_MEANING_H
#define MTPS_COMMON_CONFIG_SAME_MEANING_H

#include "common/base/mem.h"
#include "common/config/settings.h"

/* Whether hot_start.rename has the entry {key: value}. Any entry no longer applies once the checkpoint's
 * configuration has it too. */
bool rename_has_entry(const struct hot_start_cfg *h, const char *key, const char *value);

/* Whether hot_start.rename in `now` maps this name to itself, and the checkpoint's `then` has no such entry yet.
 * `kind` is "counter/", "feature/" or "task/". */
bool same_meaning_is_declared(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

/* Returns the old name that hot_start.rename gives to this name, or NULL. An entry that the checkpoint has too does
 * not count. */
const char *rename_old_name(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                            const char *name);

/* Returns the task of the checkpoint's settings `then` that this task of `now` continues under another name, or
 * NULL. If several tasks load one old task, those with another label only borrow its weights, and get NULL. */
const struct task_cfg *rename_old_task(const struct settings *now, const struct task_cfg *task,
                                       const struct settings *then);
/* Like rename_old_task(), but returns NULL unless the old and the renamed task have the same `label`. Another label
 * may be another event, such as a purchase in place of a click, so it must not be compared with the old task's usual
 * labels. */
const struct task_cfg *rename_old_task_with_label(const struct settings *now, const struct task_cfg *task,
                                                  const struct settings *then);
/* Returns the name that this task of `now` has in the checkpoint's settings `then`. It is the task's own name unless
 * the task is renamed. */
const char *rename_old_task_name(const struct settings *now, const struct task_cfg *task, const struct settings *then);
/* Returns the name in `now` of a task of the checkpoint's settings `then`. NULL if the task is gone, and a renamed
 * one has taken its name. */
const char *rename_new_task_name(const struct settings *now, const struct settings *then, const struct task_cfg *old);

/* Returns the checkpoint's name for the feature or table `name` of item biases, if its retrieval task is renamed,
 * and otherwise NULL. A retrieval task after the first has such a feature and table, which are named after it. */
const char *rename_old_biases(const struct settings *now, const struct settings *then, const char *name);

/* Returns the end of a hint, "set hot_start.rename={...}", which declares that `name` means the same as before. It
 * chooses an entry that the checkpoint's `then` lacks, since only such an entry applies. A failed allocation shows
 * in the arena. */
const char *same_meaning_hint(struct arena *arena, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

#endif
