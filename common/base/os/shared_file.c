/* Lookups that bypass the caches of a network file system (shared_file.h). */
#include "common/base/os/shared_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/base/os/file_calls.h"
#include "common/base/os/held_files.h"
#include "common/base/os/presence.h"

static bool may_be_outdated(int why)
{
    return why == ENOENT || why == ESTALE;
}

/* Opens the folder that the first `length` bytes of the path name. */
static bool visit_folder(const char *path, size_t length)
{
    char folder[PATH_MAX] = ".";
    if (length) snprintf(folder, sizeof folder, "%.*s", (int)length, path);
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return !may_be_outdated(errno);
    close(fd);
    return true;
}

/* Returns the length of the parent folder, with its slash, of the path's first `length` bytes. */
static size_t parent_length(const char *path, size_t length)
{
    while (length && path[length - 1] == '/') length--;
    while (length && path[length - 1] != '/') length--;
    return length;
}

/* Reopens the folders above the path. A folder may itself be remembered as missing, so this goes up to the first one
 * that opens, and down again. */
void shared_file_refresh(const char *path)
{
    const size_t parent = parent_length(path, strlen(path));
    size_t length = parent;
    while (!visit_folder(path, length) && length) length = parent_length(path, length);
    while (length < parent) {
        length += strcspn(path + length, "/") + 1;
        if (!visit_folder(path, length)) return;
    }
}

static int open_afresh(const char *path, int flags, mode_t mode)
{
    struct file_call call = {.path = path};
    file_calls_begin(&call);
    int fd = open(path, flags, mode);
    if (fd < 0 && may_be_outdated(errno)) {
        shared_file_refresh(path);
        fd = open(path, flags, mode);
    }
    file_calls_end(&call);
    return fd;
}

int shared_file_open(const char *path, int flags)
{
    char held[HELD_ALIAS_BYTES];
    const int fd = open_afresh(path, flags, 0);
    if ((flags & O_ACCMODE) != O_RDONLY || !held_files_differ_from_open(path, fd, held)) return fd;
    if (fd >= 0) close(fd);
    return open(held, flags);
}

int shared_file_create(const char *path, int flags, mode_t mode)
{
    return open_afresh(path, flags | O_CREAT, mode);
}

/* Makes the kernel fetch the file's size and times. Older C libraries have no such call. */
static void refresh_attributes(const char *path)
{
#ifdef STATX_BASIC_STATS
    struct statx unused;
    (void)statx(AT_FDCWD, path, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &unused);
#else
    (void)path;
#endif
}

static int stat_afresh(const char *path, struct stat *out)
{
    if (stat(path, out) == 0) {
        bool is_on_own_disk = major(out->st_dev) != 0;
        if (is_on_own_disk || !S_ISREG(out->st_mode)) return 0;
        refresh_attributes(path);
    } else {
        if (!may_be_outdated(errno)) return -1;
        shared_file_refresh(path);
    }
    return stat(path, out);
}

int shared_file_stat(const char *path, struct stat *out)
{
    struct file_call call = {.path = path};
    file_calls_begin(&call);
    int result = stat_afresh(path, out);
    /* An error of a file server may be brief, so the lookup is tried again. */
    if (result != 0 && !presence_is_absent(errno)) result = stat_afresh(path, out);
    file_calls_end(&call);
    char held[HELD_ALIAS_BYTES];
    return held_files_differ(path, result ? NULL : out, held) ? stat(held, out) : result;
}

static bool has_name(const struct stat *file, const char *path)
{
    struct stat named;
    int fd = shared_file_open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return false;
    bool is_known = fstat(fd, &named) == 0;
    close(fd);
    return is_known && named.st_dev == file->st_dev && named.st_ino == file->st_ino;
}

int shared_file_rename(const char *from, const char *to)
{
    struct stat file;
    bool existed = lstat(from, &file) == 0;
    if (rename(from, to) == 0) return 0;
    if (errno != ENOENT || !existed) return -1;
    if (has_name(&file, to)) return 0;
    errno = ENOENT;
    return -1;
}
