/* Finds the example configurations and data that `cmake --install` installs. */
#ifndef MTPS_BASE_OS_INSTALLED_H
#define MTPS_BASE_OS_INSTALLED_H

#include <stdbool.h>
#include <stddef.h>

/* Gives the path of a relative name in PREFIX/share/mtps, whether or not it exists. The
 * prefix follows from the location of the program, so an installation can be moved. False
 * when the name is absolute or the buffer is too small. */
bool installed_path(const char *name, char *out, size_t size);

#endif
