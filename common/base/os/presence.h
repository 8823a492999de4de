/* Tells a path that is absent from one that cannot be read.
 *
 * A colleague's umask or a failing file server hides files that still exist. Code that decides what is deleted,
 * published, served, resumed or read as data therefore asks here, and not file_exists(). A stat() or
 * opendir() that fails is repeated once. Any thread may call these functions. */
#ifndef MTPS_BASE_OS_PRESENCE_H
#define MTPS_BASE_OS_PRESENCE_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

/* Whether this errno proves that a path does not exist. */
bool presence_is_absent(int code);

/* Whether a path may exist, may be a folder, or may be the same file as another. Each returns false only if the file
 * system has said no, and true if the lookup has failed. */
bool presence_may_exist(const char *path);
bool presence_may_be_dir(const char *path);
bool presence_may_be_same(const char *a, const char *b);

/* Finds whether the path is a folder. ST_NOINPUT if that is unknown. */
enum status presence_find_dir(const char *path, bool *found, struct error *err) MUST_USE;
/* Like file_list(), but an absent folder is empty. */
enum status presence_list(const char *dir, const char ***names, size_t *n, struct error *err) MUST_USE;
/* ST_NOINPUT if the path, or anything up to two levels below it, may exist but cannot be read. */
enum status presence_check_readable(const char *path, struct error *err) MUST_USE;
/* Like opendir(). */
DIR *presence_open_dir(const char *path);

/* ---- going on with a warning: "PATH: WHY; CONSEQUENCE" ---- */

/* Warns that a path cannot be read, and of the consequence. A process logs each failure once. */
void presence_warn(const struct error *why, const char *consequence);
/* Warns that a path has failed with this errno, unless the errno means absence. */
void presence_warn_of(const char *path, int code, const char *consequence);
/* Whether the path is known to exist. Warns if that is unknown. */
bool presence_is_found(const char *path, const char *consequence);
/* Whether presence_check_readable() fails. Warns if so. */
bool presence_is_unreadable(const char *path, const char *consequence);

#endif
