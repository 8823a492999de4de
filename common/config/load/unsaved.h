/* Loads a configuration before it is saved. */
#ifndef MTPS_COMMON_CONFIG_LOAD_UNSAVED_H
#define MTPS_COMMON_CONFIG_LOAD_UNSAVED_H

#include "common/config/settings.h"

/* Does what settings_load() would do if `file` held this text. So the text may include files. */
enum status settings_load_unsaved(const char *text, const char *file,
                                  struct settings **out, struct error *err) MUST_USE;

#endif
