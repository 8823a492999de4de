/* The environment variables that lead to a store.
 *
 * rclone reads each of its options from a variable, and adds it to what its command line says. A
 * variable that was meant for another use of rclone could thus open a port, filter the logs or turn
 * uploads into a dry run. So the rclone of mtps gets only those RCLONE_ variables that say where a
 * store is and how to connect to it. */
#ifndef MTPS_REMOTE_ENVIRONMENT_H
#define MTPS_REMOTE_ENVIRONMENT_H

#include <stdbool.h>

#include "common/base/mem.h"
#include "common/base/os/address.h"

/* The value of the first of two variables that is not empty, or NULL. other_name may be NULL. */
const char *remote_variable(const char *name, const char *other_name);

/* remote_variable_stores() returns the kinds of object store that need an environment variable, given as NAME=VALUE,
 * with a bit for each enum address_store. */
enum { REMOTE_ALL_STORES = (2U << ADDRESS_RCLONE) - 1 };
unsigned remote_variable_stores(const char *entry);

/* Returns the environment for rclone: this process's, plus the entries of `more`, and without the RCLONE_ variables
 * that are not about reaching a store. Both lists end with NULL. Gives NULL when memory is short. */
const char **rclone_environment(const char *const *more, struct arena *arena);
/* Warns once of the variables that rclone does not get. It shows no value. */
void rclone_warn_of_withheld(void);

#endif
