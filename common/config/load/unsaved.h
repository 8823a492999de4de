/* Loads a configuration before it is saved. */
#ifndef MTPS_COMMON_CONFIG_LOAD_UNSAVED_H
#define MTPS_COMMON_CONFIG_LOAD_UNSAVED_H

#include "common/config/settings.h"

/* Does what settings_load() would do if `file` held this text. So the text may include files. */
enum status settings_load_unsaved(const char *text, const char *file, struct settings **out,
                                  struct error *err) MUST_USE;

/* Makes a fresh copy of the settings as their configuration file gave them, which the caller may change. `s` owns
 * the copy. The file is not read again, since it may be a pipe. */
enum status settings_copy(const struct settings *s, struct settings **out, struct error *err) MUST_USE;

#endif
