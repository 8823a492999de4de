/* Only the outermost file's `version` counts, so a run easily gets another one than its author expects. */
#ifndef MTPS_CONFIG_LOAD_VERSION_WARNING_H
#define MTPS_CONFIG_LOAD_VERSION_WARNING_H

#include "common/config/settings.h"

/* For a run that begins, once it has inherited its open keys. Warns if the version makes it read ids otherwise than its
 * checkpoint, or else than an included file. hot_config is the configuration of a hot start's checkpoint, or NULL. */
void version_warn(const struct settings *s, const char *hot_config);

#endif
