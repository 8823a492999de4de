/* A file that appears under its name complete or not at all. It is written as
 * PATH.HOLDER.xxxxxxxx.tmp and then renamed. The writer's name and its lock (file_lock.h)
 * tell the temporary files of killed processes from those that are still being written. */
#ifndef MTPS_BASE_OS_ATOMIC_FILE_H
#define MTPS_BASE_OS_ATOMIC_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "common/base/status.h"

/* What survives a power failure once atomic_file_close() has returned. */
enum atomic_sync {
    ATOMIC_SYNC_NONE,     /* nothing need survive a power failure: for caches that readers check */
    ATOMIC_SYNC_CONTENTS, /* a power failure leaves the old file or the complete new one */
    ATOMIC_SYNC_ALL,      /* the new file survives a power failure */
};

struct atomic_file {
    int fd;       /* open to read and write; the caller does not close it */
    bool unnamed; /* nothing is at `temp` until the file is complete */
    char path[PATH_MAX], temp[PATH_MAX];
};

/* Creates the empty temporary file with these permissions, less the umask. A library that
 * takes a path may open f->temp. On ST_CANTCREATE, errno says why. */
enum status atomic_file_open(const char *path, mode_t mode, struct atomic_file *f, struct error *err) MUST_USE;

/* Like atomic_file_open(), for folders in which no later job may clean up temporary files. The file has no name
 * while it is written, so it vanishes if the writer is killed. Where the file system cannot do that, as on NFS, this
 * is atomic_file_open(). */
enum status atomic_file_open_unnamed(const char *path, mode_t mode, struct atomic_file *f, struct error *err) MUST_USE;

/* Ends the writing. With `written` ST_OK the file takes its name. Otherwise, and when that
 * fails, it is removed and what was at the path stays. Gives the first failure. */
enum status atomic_file_close(struct atomic_file *f, enum status written, enum atomic_sync sync,
                              struct error *err) MUST_USE;

/* Removes the temporary file. */
void atomic_file_discard(struct atomic_file *f);

/* Opens, writes and closes in one call. */
enum status atomic_file_write(const char *path, const void *data, size_t bytes, enum atomic_sync sync,
                              struct error *err) MUST_USE;

/* Removes the temporary files in a folder whose writers are gone. A writer on another
 * host counts as gone when it holds no lock and has not written for a day. */
void atomic_file_sweep(const char *dir);
/* Like atomic_file_sweep(), but removes only the abandoned temporary files of this one path. Use it in the user's
 * own folders, whose other files are not ours to remove. */
void atomic_file_sweep_beside(const char *path);

#endif
