/* Files that are written under a temporary name, PATH.xxxxxxxx.tmp. Their writer holds a lock, by
 * which those that a killed process left behind are known. */
#ifndef MTPS_BASE_OS_ATOMIC_FILE_H
#define MTPS_BASE_OS_ATOMIC_FILE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

/* A name that nobody has. */
void temporary_name(const char *path, char *out, size_t size);

/* Right after the file was made. *held: close it once the file has its own name, or is gone.
 * False: somebody who swept was faster; make another one. */
bool temporary_hold(const char *path, int *held) MUST_USE;

/* Removes those of a folder whose writer is gone; none where the file system has no locks. */
void temporary_sweep(const char *dir);

#endif
