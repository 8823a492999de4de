/* The early stopping of a hot start, once its checkpoint is known. Loading may have replaced a rule
 * that does not suit the tasks (check/stop_rule.h), but only the checkpoint tells which are new.
 * `config` is the checkpoint's configuration, or NULL. */
#ifndef MTPS_CONFIG_LOAD_HOT_STOP_H
#define MTPS_CONFIG_LOAD_HOT_STOP_H

#include "common/config/load/retrieval_defaults.h"
#include "common/config/settings.h"

/* Chooses the task and metric of a hot start's early stopping again, now that the checkpoint's configuration is
 * known, if mtps and not the user has chosen the task. settings_inherit() calls it. */
enum status hot_stop_inherit(struct settings *s, const char *config, enum inheritance how, struct error *err) MUST_USE;

/* Logs which task and metric stop the training, if they differ from the written ones or from the checkpoint's. If
 * they replace the written ones, that also goes to the run's decisions. */
void hot_stop_tell(const struct settings *s, const char *config);

#endif
