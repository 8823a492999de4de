/* The environment for a user's own command, such as data.command: the one in which the user has started mtps.
 * mtps and its libraries later change the process's environment, and a launcher adds to it. */
#ifndef MTPS_BASE_OS_USER_ENVIRONMENT_H
#define MTPS_BASE_OS_USER_ENVIRONMENT_H

#include <stdbool.h>

#include "common/base/status.h"

/* The next three functions change the saved copy of the user's environment, and must be called before any thread
 * starts. */

/* Remembers the present environment. */
enum status user_environment_keep(struct error *err) MUST_USE;
/* Replaces the saved environment by the one with which process `pid` has started, unless that cannot be read. */
void user_environment_take_from(long pid);
/* Removes from the saved environment each variable for which `is_foreign` is true. It does nothing if
 * user_environment_take_from() has replaced that environment. */
void user_environment_drop(bool (*is_foreign)(const char *entry));

/* Returns the saved environment of the user, for child_spec.environment. It is NULL before user_environment_keep(). */
const char *const *user_environment(void);

#endif
