/* Looks for programs in the folders of PATH. */
#ifndef MTPS_BASE_OS_PROGRAM_PATH_H
#define MTPS_BASE_OS_PROGRAM_PATH_H

#include <limits.h>
#include <stdbool.h>

/* Gives the first executable of that name. False if there is none. */
bool program_path_find(const char *name, char path[PATH_MAX]);

#endif
