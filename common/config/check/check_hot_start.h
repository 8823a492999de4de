/* Sets hot_start.mode where the configuration does not. Loading has not read the checkpoint yet, so it assumes
 * `all`. common/config/load/hot_mode.h corrects that. */
#ifndef MTPS_CONFIG_CHECK_CHECK_HOT_START_H
#define MTPS_CONFIG_CHECK_CHECK_HOT_START_H

#include "common/config/settings.h"

/* Whether the checkpoint of hot_start.from decides the mode. */
bool hot_mode_is_open(const struct settings *s);
/* Sets the mode, and the keys whose defaults follow from it. */
enum status hot_mode_set(struct settings *s, enum hot_mode mode, struct error *err) MUST_USE;

#endif
