/* Tells which release has written a checkpoint or a bundle, by the name of its build, such as "0.13.0-8455e61ad616". */
#ifndef MTPS_UPGRADE_RELEASE_H
#define MTPS_UPGRADE_RELEASE_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* Whether the build is older than release 0.MINOR.0. False if `build` is NULL. */
static inline bool release_is_before(const char *build, unsigned long minor)
{
    return build && !strncmp(build, "0.", 2) && strtoul(build + 2, NULL, 10) < minor;
}

static inline bool release_is(const char *build, unsigned long minor)
{
    return release_is_before(build, minor + 1) && !release_is_before(build, minor);
}

#endif
