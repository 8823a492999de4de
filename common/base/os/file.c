#include "common/base/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/order.h"
#include "common/base/os/address.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"

enum { PATH_BYTES = 4096, MAX_DEPTH = 32 };

enum status file_error(enum status st, struct error *err, const char *what, const char *path)
{
    int why = errno;
    error_set(err, st, "%s: %s: %s", path, what, strerror(why));
    file_hint(err, st, why);
    errno = why;
    return st;
}

enum status file_cause(struct error *err, enum status st, int why)
{
    return why == EACCES || why == EPERM ? error_because(err, st, CAUSE_NO_PERMISSION, "") : st;
}

enum status file_hint(struct error *err, enum status st, int why)
{
    file_cause(err, st, why);
    if (why == ENOSPC) return error_hint(err, st, "the disk is full: free some space, or use "
                                                  "another disk");
    if (why == EDQUOT) return error_hint(err, st, "the disk quota is used up: free some space, or "
                                                  "use another disk");
    if (why == EROFS) return error_hint(err, st, "the file system is read-only: use another folder");
    if (why == EACCES || why == EPERM)
        return error_hint(err, st, "no permission: use another folder");
    if (why == EFBIG) return error_hint(err, st, "the file exceeds the size limit of this process: see 'ulimit -f'");
    return st;
}

bool file_exists(const char *path)
{
    struct stat s;
    return shared_file_stat(path, &s) == 0;
}

bool file_is_same(const char *a, const char *b)
{
    struct stat x, y;
    if (!strcmp(a, b)) return presence_may_exist(a);
    return !shared_file_stat(a, &x) && !shared_file_stat(b, &y) && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

bool file_is_dir(const char *path)
{
    struct stat s;
    return shared_file_stat(path, &s) == 0 && S_ISDIR(s.st_mode);
}

enum status file_size(const char *path, uint64_t *bytes, struct error *err)
{
    struct stat s;
    if (shared_file_stat(path, &s)) return file_error(ST_NOINPUT, err, "cannot read it", path);
    if (!S_ISREG(s.st_mode))
        return error_set(err, ST_NOINPUT, "%s: not a regular file", path);
    *bytes = (uint64_t)s.st_size;
    return ST_OK;
}

/* ---- reading ---- */

static enum status open_regular(const char *path, int *out, uint64_t *bytes,
                                struct error *err)
{
    struct stat s;
    int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return file_error(ST_NOINPUT, err, "cannot open it", path);
    if (fstat(fd, &s) || !S_ISREG(s.st_mode)) {
        close(fd);
        return error_set(err, ST_NOINPUT, "%s: not a regular file", path);
    }
    *out = fd;
    *bytes = (uint64_t)s.st_size;
    return ST_OK;
}

enum status file_read_all(const char *path, char **data, size_t *bytes, size_t limit,
                          struct error *err)
{
    int fd = -1;
    uint64_t size = 0;
    TRY(open_regular(path, &fd, &size, err));
    char *block = NULL;
    enum status st = ST_OK;
    if (size > limit)
        st = error_set(err, ST_NOINPUT, "%s: the file has %llu bytes, but at most %zu are accepted", path,
                       (unsigned long long)size, limit);
    else if (!(block = mem_alloc(size + 1)))
        st = mem_error(err, path, size + 1);
    if (st == ST_OK) {
        mem_large(block, size);
        ssize_t got = full_read(fd, block, size, FULL_IO_NEXT);
        if (got < 0)
            st = file_error(ST_IO, err, "cannot read it", path);
        else {
            block[got] = '\0';
            *data = block;
            *bytes = (size_t)got;
        }
    }
    if (st != ST_OK) mem_free(block);
    close(fd);
    return st;
}

/* ---- writing ---- */

enum status file_write_all(int fd, const char *path, const void *data, size_t n, struct error *err)
{
    if (full_write(fd, data, n, FULL_IO_NEXT) < n) return file_error(ST_IO, err, "cannot write it", path);
    return ST_OK;
}

enum status file_fsync(const char *path, struct error *err)
{
    int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return file_error(ST_IO, err, "cannot open it", path);
    enum status st = scratch_sync_unless_declared(fd, path) ? ST_OK : file_error(ST_IO, err, "cannot flush it to disk", path);
    close(fd);
    return st;
}

enum status file_fsync_parent(const char *path, struct error *err)
{
    char parent[PATH_BYTES];
    const char *slash = strrchr(path, '/');
    if (!slash) return file_fsync(".", err);
    snprintf(parent, sizeof parent, "%.*s", slash == path ? 1 : (int)(slash - path), path);
    return file_fsync(parent, err);
}

enum status file_write_atomic(const char *path, const void *data, size_t bytes,
                              struct error *err)
{
    return atomic_file_write(path, data, bytes, ATOMIC_SYNC_ALL, err);
}

/* ---- folders ---- */

bool file_rename_new(const char *from, const char *to)
{
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) return true;
    if (errno != EINVAL && errno != ENOSYS) return false;
    /* NFS, for one, has no RENAME_NOREPLACE. */
    if (shared_file_stat(to, &(struct stat){0}) != 0)
        return presence_is_absent(errno) && shared_file_rename(from, to) == 0;
    errno = EEXIST;
    return false;
}

/* A new folder is lost with the power unless the one above it is synced. */
static enum status make_dir(const char *path, struct error *err)
{
    if (mkdir(path, 0777)) {
        int why = errno;
        if (why == EEXIST || file_is_dir(path)) return ST_OK;
        errno = why;
        return file_error(ST_CANTCREATE, err, "cannot make the folder", path);
    }
    privacy_folder_created(path);
    return file_fsync_parent(path, err);
}

enum status file_mkdirs(const char *path, struct error *err)
{
    char part[PATH_BYTES];
    size_t n = strlen(path);
    TRY(address_refuse(path, err));
    if (n == 0 || n >= sizeof part)
        return error_set(err, ST_CANTCREATE, "%s: not a usable path", path);
    /* Each mkdir() is a round trip to a file server, and usually the folder is there. */
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0 && close(folder) == 0) return ST_OK;
    memcpy(part, path, n + 1);
    for (size_t i = 1; i <= n; i++) {
        if (part[i] != '/' && part[i] != '\0') continue;
        char kept = part[i];
        part[i] = '\0';
        TRY(make_dir(part, err));
        part[i] = kept;
    }
    if (presence_may_be_dir(path)) return ST_OK;
    return error_set(err, ST_CANTCREATE, "%s: exists and is not a folder", path);
}

static enum status remove_at(int parent, const char *name, const char *path, int depth,
                             struct error *err);

static enum status remove_contents(int dir, const char *path, int depth,
                                   struct error *err)
{
    DIR *d = fdopendir(dir);
    if (!d) {
        close(dir);
        return file_error(ST_IO, err, "cannot list it", path);
    }
    enum status st = ST_OK;
    const struct dirent *e;
    /* What cannot be removed does not keep the rest. */
    while ((errno = 0, e = readdir(d))) {
        struct error why;
        if (!strcmp(e->d_name, ".") || !strcmp(e->d_name, "..")) continue;
        enum status one = remove_at(dirfd(d), e->d_name, path, depth, &why);
        if (st != ST_OK || one == ST_OK) continue;
        st = one;
        if (err) *err = why;
    }
    if (st == ST_OK && errno) st = file_error(ST_IO, err, "cannot list it", path);
    closedir(d);
    return st;
}

/* Never follows a link; our own folders are two levels deep. */
static enum status remove_at(int parent, const char *name, const char *path, int depth,
                             struct error *err)
{
    if (unlinkat(parent, name, 0) == 0 || errno == ENOENT) return ST_OK;
    if (errno != EISDIR && errno != EPERM)
        return file_error(ST_IO, err, "cannot remove it", path);
    if (depth >= MAX_DEPTH)
        return error_set(err, ST_IO, "%s: folders are nested too deep", path);
    int dir = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0) return file_error(ST_IO, err, "cannot remove it", path);
    TRY(remove_contents(dir, path, depth + 1, err));
    if (unlinkat(parent, name, AT_REMOVEDIR) && errno != ENOENT)
        return file_error(ST_IO, err, "cannot remove it", path);
    return ST_OK;
}

enum status file_remove_tree(const char *path, struct error *err)
{
    return remove_at(AT_FDCWD, path, path, 0, err);
}

/* all: n names, each with its 0. */
static enum status sorted_names(const struct buffer *all, size_t n, const char *dir,
                                const char ***names, struct error *err)
{
    const char **list = all->failed ? NULL : mem_alloc(n * sizeof *list + all->n);
    if (!list) return mem_error(err, dir, all->n);
    char *at = (char *)(list + n);
    if (n) memcpy(at, all->text, all->n);
    for (size_t i = 0; i < n; i++, at += strlen(at) + 1) list[i] = at;
    if (n) qsort(list, n, sizeof *list, order_strings);
    *names = list;
    return ST_OK;
}

enum status file_list(const char *dir, const char ***names, size_t *n, struct error *err)
{
    DIR *d = opendir(dir);
    if (!d) {
        shared_file_refresh(dir);
        d = presence_open_dir(dir);
    }
    if (!d) return file_error(ST_NOINPUT, err, "cannot list the folder", dir);
    struct buffer all = {0};
    size_t count = 0;
    for (const struct dirent *e; (errno = 0, e = readdir(d));) {
        if (!strcmp(e->d_name, ".") || !strcmp(e->d_name, "..")) continue;
        buffer_add(&all, e->d_name, strlen(e->d_name) + 1);
        count++;
    }
    enum status st = errno ? file_error(ST_IO, err, "cannot list the folder", dir)
                           : sorted_names(&all, count, dir, names, err);
    if (st == ST_OK) *n = count;
    buffer_close(&all);
    closedir(d);
    return st;
}
