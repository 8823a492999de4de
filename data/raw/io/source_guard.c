/* Detects changes of a file by comparing its inode, size and times. */
#include "data/raw/io/source_guard.h"

#include <errno.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/os/shared_file.h"
#include "data/raw/objects/object_tree.h"

/* Converts a time to nanoseconds. It wraps around for dates after the year 2262, which is harmless in a comparison. */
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

struct source_guard source_guard_of_object(const char *address, const struct object_version *version)
{
    const int64_t time = nanoseconds((struct timespec){.tv_sec = version->info.modified});
    return (struct source_guard){.inode = hash_id(address, strlen(address)),
                                 .bytes = version->info.bytes,
                                 .modified_ns = time,
                                 .changed_ns = time + version->rewrites};
}

/* Gives the size and times of an object in a store, if it exists. *exists is false also for a folder. */
static enum status find_object(const char *address, struct source_guard *out, bool *exists, struct error *err)
{
    enum object_kind kind;
    struct object_version version;
    TRY(object_tree_find(address, &kind, &version, err));
    *exists = kind == OBJECT_FILE;
    if (*exists) *out = source_guard_of_object(address, &version);
    return ST_OK;
}

bool source_guard_of_file(const char *path, struct source_guard *out)
{
    struct stat info;
    bool exists = false;
    if (address_is(path)) return find_object(path, out, &exists, NULL) == ST_OK && exists;
    if (shared_file_stat(path, &info) || !S_ISREG(info.st_mode)) return false;
    *out = source_guard_of(&info);
    return true;
}

bool source_exists(const char *path)
{
    struct source_guard unused;
    return source_guard_of_file(path, &unused);
}

bool source_guard_equal(const struct source_guard *a, const struct source_guard *b)
{
    return a->device == b->device && a->inode == b->inode && a->bytes == b->bytes && a->modified_ns == b->modified_ns &&
           a->changed_ns == b->changed_ns;
}

static enum status take_of_object(const char *address, struct source_guard *out, struct error *err)
{
    struct object_version version;
    TRY(object_tree_file(address, &version, err));
    *out = source_guard_of_object(address, &version);
    return ST_OK;
}

enum status source_guard_take(const char *path, struct source_guard *out, struct error *err)
{
    struct stat info;
    if (address_is(path)) return take_of_object(path, out, err);
    if (shared_file_stat(path, &info)) return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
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

/* Fails unless `info` has the inode, size and times recorded in `guard`. `result` is that of the stat() or fstat()
 * that filled `info`. */
static enum status compare(const struct source_guard *guard, int result, const struct stat *info, const char *path,
                           struct error *err)
{
    if (result && errno != ENOENT && errno != ENOTDIR && errno != ESTALE)
        return error_set(err, ST_IO, "%s: %s", path, strerror(errno));
    if (result) return source_guard_error(path, err);
    const struct source_guard now = source_guard_of(info);
    return source_guard_equal(guard, &now) ? ST_OK : source_guard_error(path, err);
}

enum status source_guard_check(const struct source_guard *guard, const char *path, struct error *err)
{
    struct stat info;
    struct source_guard now;
    bool exists = false;
    if (!address_is(path)) return compare(guard, stat(path, &info), &info, path, err);
    TRY(find_object(path, &now, &exists, err));
    return exists && source_guard_equal(guard, &now) ? ST_OK : source_guard_error(path, err);
}

enum status source_guard_check_open(const struct source_guard *guard, int fd, const char *path, struct error *err)
{
    struct stat info;
    return compare(guard, fstat(fd, &info), &info, path, err);
}
