/* Compares the states of a file. */
#include "data/raw/io/source_guard.h"

#include <errno.h>
#include <string.h>

/* Wraps around for dates after the year 2262, which is harmless in a comparison. */
static int64_t nanoseconds(struct timespec t)
{
    return (int64_t)((uint64_t)t.tv_sec * UINT64_C(1000000000) + (uint64_t)t.tv_nsec);
}

struct source_guard source_guard_of(const struct stat *info)
{
    return (struct source_guard){.device = info->st_dev,
                                 .inode = info->st_ino,
                                 .bytes = (uint64_t)info->st_size,
                                 .modified_ns = nanoseconds(info->st_mtim),
                                 .changed_ns = nanoseconds(info->st_ctim)};
}

bool source_guard_equal(const struct source_guard *a, const struct source_guard *b)
{
    return a->device == b->device && a->inode == b->inode && a->bytes == b->bytes &&
           a->modified_ns == b->modified_ns && a->changed_ns == b->changed_ns;
}

enum status source_guard_take(const char *path, struct source_guard *out,
                              struct error *err)
{
    struct stat info;
    if (stat(path, &info))
        return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
    *out = source_guard_of(&info);
    return ST_OK;
}

enum status source_guard_error(const char *path, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: the file changed while it was being read", path);
    return error_hint(err, ST_NOINPUT,
                      "run the command again when the file is complete, or read a copy "
                      "of a file that is still being written");
}

/* `result` is that of the stat() or fstat() that filled `info`. */
static enum status compare(const struct source_guard *guard, int result,
                           const struct stat *info, const char *path, struct error *err)
{
    if (result && errno != ENOENT && errno != ENOTDIR && errno != ESTALE)
        return error_set(err, ST_IO, "%s: %s", path, strerror(errno));
    if (result) return source_guard_error(path, err);
    const struct source_guard now = source_guard_of(info);
    return source_guard_equal(guard, &now) ? ST_OK : source_guard_error(path, err);
}

enum status source_guard_check(const struct source_guard *guard, const char *path,
                               struct error *err)
{
    struct stat info;
    return compare(guard, stat(path, &info), &info, path, err);
}

enum status source_guard_check_open(const struct source_guard *guard, int fd,
                                    const char *path, struct error *err)
{
    struct stat info;
    return compare(guard, fstat(fd, &info), &info, path, err);
}
