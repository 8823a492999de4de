/* What `cmake --install` puts beside the program: example configurations and their data. */
#ifndef MTPS_BASE_OS_INSTALLED_H
#define MTPS_BASE_OS_INSTALLED_H

#include <stdbool.h>
#include <stddef.h>

/* The path of a relative name in PREFIX/share/mtps, whether it is there or not. The prefix
 * is found from where the program is, so that an installed folder may be moved. False: the
 * name is absolute, or there is no room. */
bool installed_path(const char *name, char *out, size_t size);

#endif
