/* Chooses which task and metric a hot start's early stopping watches, once the checkpoint is known. Loading the
 * configuration has already replaced a choice that does not suit the tasks (check/stop_rule.h). But only the
 * checkpoint tells which tasks are new, and a new task is the one to watch. In these functions, `config` is the
 * checkpoint's configuration, or NULL. */
#ifndef MTPS_CONFIG_LOAD_HOT_STOP_H
#define MTPS_CONFIG_LOAD_HOT_STOP_H

#include "common/config/load/retrieval_defaults.h"
#include "common/config/settings.h"

/* Chooses the task and metric of a hot start's early stopping again, now that the checkpoint's configuration is
 * known, if mtps and not the user has chosen the task. settings_inherit() calls it. */
enum status hot_stop_inherit(struct settings *s, const char *config, enum inheritance how, struct error *err) MUST_USE;

/* Logs which task and metric early stopping follows, if they differ from those that the user wrote or that the
 * checkpoint had. A replacement of the user's is also recorded among the run's decisions. */
void hot_stop_tell(const struct settings *s, const char *config);

#endif
