/* Sets hot_start.mode if the configuration leaves it out. While the configuration is loaded, the checkpoint has not
 * been read yet, so the mode is `all` at first. common/config/load/hot_mode.h chooses again once the checkpoint is
 * known. */
#ifndef MTPS_CONFIG_CHECK_CHECK_HOT_START_H
#define MTPS_CONFIG_CHECK_CHECK_HOT_START_H

#include "common/config/settings.h"

/* Whether hot_start.mode is left to mtps, which chooses it by the checkpoint that hot_start.from names. */
bool hot_mode_is_open(const struct settings *s);
/* Sets the mode, and the keys whose defaults follow from it. */
enum status hot_mode_set(struct settings *s, enum hot_mode mode, struct error *err) MUST_USE;

#endif
