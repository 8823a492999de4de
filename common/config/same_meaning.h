/* Applies hot_start.rename, which tells a hot start which tasks, features and counters continue those of the
 * checkpoint. An entry that maps a name to itself, such as {task/click: task/click}, declares that a changed
 * expression means the same as before. The name may be a pattern.
 *
 * Users tend to leave such an entry in the configuration, but it should not excuse later changes too. So it is
 * *spent*, and ignored, once the checkpoint's own configuration has it. */
#ifndef MTPS_COMMON_CONFIG_SAME_MEANING_H
#define MTPS_COMMON_CONFIG_SAME_MEANING_H

#include "common/base/mem.h"
#include "common/config/settings.h"

/* `present: true` selects the same rows as no `present` at all, and only declares that the task's labels are right. The
 * second function returns a task's `present`, or NULL if it is that or missing. */
bool task_is_always_present(const struct task_cfg *t);
const char *task_condition(const struct task_cfg *t);

/* Whether hot_start.rename has the entry {key: value}. Callers ignore an entry that the checkpoint's configuration
 * has too, because an earlier hot start has applied it already. */
bool rename_has_entry(const struct hot_start_cfg *h, const char *key, const char *value);

/* Whether the user declares that a changed counter, feature or task means the same as in the checkpoint, by mapping
 * its name to itself in hot_start.rename of `now`. An entry that the checkpoint's settings `then` have too was meant
 * for an earlier change, and does not count. `kind` is "counter/", "feature/" or "task/". */
bool same_meaning_is_declared(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

/* Returns the name that `name` had in the checkpoint according to hot_start.rename in `now`, or NULL. An entry that
 * the checkpoint's settings `then` have too is ignored, because an earlier hot start has applied it already. */
const char *rename_old_name(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                            const char *name);

/* Returns the task in the checkpoint's settings `then` that this task of `now` is a renaming of, or NULL. Several
 * new tasks may load their weights from one old task. Those among them whose label differs from the old one's only
 * start from its weights, are not the same task, and get NULL. */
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
/* Returns the name that a task of the checkpoint's settings `then` has in the settings `now`. A task that was
 * removed keeps its old name, unless another task was renamed to that name; the result is then NULL. */
const char *rename_new_task_name(const struct settings *now, const struct settings *then, const struct task_cfg *old);

/* Each retrieval task after the first has a feature and a table of item biases that are named after it, so renaming
 * the task renames them too. Returns the checkpoint's name for such a feature or table `name`, or NULL if its task
 * was not renamed. */
const char *rename_old_biases(const struct settings *now, const struct settings *then, const char *name);

/* Returns the text "set hot_start.rename={...}" for the end of a hint. That entry declares that the changed `name`
 * means the same as in the checkpoint. An entry that the checkpoint's settings `then` already contain would be
 * ignored, so the suggested one is spelt differently from those. A failed allocation shows in the arena. */
const char *same_meaning_hint(struct arena *arena, const struct hot_start_cfg *then, const char *kind,
                              const char *name);

#endif
