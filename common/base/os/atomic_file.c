#include "common/base/os/atomic_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/file_lock.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"
#include "common/base/os/unique.h"

enum {
    DIGITS = 8,
    LINK_BYTES = 32,
    /* How long a temporary file must stay unchanged to count as abandoned, if its writer's process cannot be seen
     * from here. */
    ABANDONED_S = 24 * 3600,
};
static const char ENDING[] = ".tmp", HEX[] = "0123456789abcdef";

/* Locks a new temporary file. Returns false if another process's atomic_file_sweep() found the file before it was
 * locked. */
static bool lock_new_file(int fd)
{
    struct stat s;
    if (file_lock(fd, FILE_LOCK_EXCLUSIVE) == FILE_LOCK_HELD) return false;
    return fstat(fd, &s) != 0 || s.st_nlink > 0;
}

enum status atomic_file_open(const char *path, mode_t mode, struct atomic_file *f, struct error *err)
{
    char holder[HOLDER_NAME_SIZE];
    holder_name(holder);
    snprintf(f->path, sizeof f->path, "%s", path);
    f->unnamed = false;
    for (;;) {
        int n = snprintf(f->temp, sizeof f->temp, "%s.%s.%0*x%s", path, holder, DIGITS, unique_number(), ENDING);
        f->fd = -1;
        errno = ENAMETOOLONG;
        if (n > 0 && (size_t)n < sizeof f->temp) f->fd = shared_file_create(f->temp, O_RDWR | O_EXCL | O_CLOEXEC, mode);
        if (f->fd < 0 && errno == EEXIST) continue;
        if (f->fd < 0) return file_error(ST_CANTCREATE, err, "cannot create it", path);
        if (lock_new_file(f->fd)) return ST_OK;
        atomic_file_discard(f);
    }
}

static void folder_of(const char *path, char dir[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    snprintf(dir, PATH_MAX, "%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
}

/* Writes the descriptor's path in /proc. Only this link lets a user without privileges give a name to an open file. */
static void link_of(int fd, char link[LINK_BYTES])
{
    snprintf(link, LINK_BYTES, "/proc/self/fd/%d", fd);
}

/* First creates a named temporary file, so that a name that cannot be made fails before any work is done. */
enum status atomic_file_open_unnamed(const char *path, mode_t mode, struct atomic_file *f, struct error *err)
{
    char dir[PATH_MAX], link[LINK_BYTES];
    TRY(atomic_file_open(path, mode, f, err));
    folder_of(path, dir);
    int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, mode);
    if (fd < 0) return ST_OK;
    link_of(fd, link);
    if (access(link, F_OK) != 0) {
        close(fd);
        return ST_OK;
    }
    /* The lock keeps other processes from deleting the file as abandoned while it briefly has a temporary name. */
    (void)file_lock(fd, FILE_LOCK_EXCLUSIVE);
    atomic_file_discard(f);
    f->fd = fd;
    f->unnamed = true;
    return ST_OK;
}

void atomic_file_discard(struct atomic_file *f)
{
    assert(f->fd >= 0);
    unlink(f->temp);
    close(f->fd);
    f->fd = -1;
}

static enum status flush_and_rename(const struct atomic_file *f, enum atomic_sync sync, struct error *err)
{
    if (sync != ATOMIC_SYNC_NONE && !scratch_sync_unless_declared(f->fd, f->path))
        return file_error(ST_IO, err, "cannot flush it to disk", f->path);
    /* NFS reports failed writes at close(). Closing a duplicate descriptor gets that report, and keeps the lock
     * until the file is renamed. */
    int copy = fcntl(f->fd, F_DUPFD_CLOEXEC, 0);
    if (copy >= 0 && close(copy)) return file_error(ST_IO, err, "cannot close it", f->path);
    char link[LINK_BYTES];
    link_of(f->fd, link);
    if (f->unnamed && linkat(AT_FDCWD, link, AT_FDCWD, f->temp, AT_SYMLINK_FOLLOW))
        return file_error(ST_IO, err, "cannot create it", f->path);
    if (shared_file_rename(f->temp, f->path))
        return file_error(ST_IO, err, "cannot rename the temporary file to this name", f->path);
    return ST_OK;
}

enum status atomic_file_close(struct atomic_file *f, enum status written, enum atomic_sync sync, struct error *err)
{
    assert(f->fd >= 0);
    enum status st = written == ST_OK ? flush_and_rename(f, sync, err) : written;
    if (st != ST_OK) {
        atomic_file_discard(f);
        return st;
    }
    close(f->fd);
    f->fd = -1;
    return sync == ATOMIC_SYNC_ALL ? file_fsync_parent(f->path, err) : ST_OK;
}

enum status atomic_file_write(const char *path, const void *data, size_t bytes, enum atomic_sync sync,
                              struct error *err)
{
    struct atomic_file f;
    TRY(atomic_file_open(path, 0666, &f, err));
    return atomic_file_close(&f, file_write_all(f.fd, path, data, bytes, err), sync, err);
}

/* ---- what killed writers leave ---- */

/* What the name of a temporary file tells. */
struct temp_name {
    size_t target_length; /* the length of the final name; 0 if this is no temporary file */
    const char *holder;   /* the writing process, as holder_name() names it */
};

/* Returns the length of what precedes ".xxxxxxxx.tmp", or 0 if the name ends otherwise. */
static size_t stem_length(const char *name)
{
    size_t n = strlen(name), ending = sizeof ENDING - 1;
    if (n < DIGITS + ending + 1 || strcmp(name + n - ending, ENDING) != 0) return 0;
    const char *number = name + n - ending - DIGITS;
    if (number[-1] != '.' || strspn(number, HEX) != DIGITS) return 0;
    return (size_t)(number - 1 - name);
}

static struct temp_name read_name(const char *name)
{
    size_t stem = stem_length(name);
    if (!stem) return (struct temp_name){0};
    const char *dot = memrchr(name, '.', stem);
    int n = dot ? holder_name_length(dot + 1) : 0;
    if (n && dot + 1 + n == name + stem) return (struct temp_name){(size_t)(dot - name), dot + 1};
    return (struct temp_name){0};
}

/* Returns the seconds since a file was last written, or 0 if unknown. A file server's clock may differ from this
 * host's, so the present time is read from the timestamp of a new file in the same folder. */
static double age_of(int fd, const char *dir)
{
    char path[PATH_MAX];
    struct atomic_file probe;
    struct stat then, now;
    snprintf(path, sizeof path, "%s/.now", dir);
    if (atomic_file_open(path, 0666, &probe, NULL) != ST_OK) return 0;
    bool known = !fstat(fd, &then) && !fstat(probe.fd, &now);
    atomic_file_discard(&probe);
    return known ? (double)(now.st_mtime - then.st_mtime) : 0;
}

static bool is_abandoned(int fd, const char *dir, const struct temp_name *name)
{
    enum holder_state state = holder_state(name->holder, file_lock(fd, FILE_LOCK_EXCLUSIVE));
    if (state == HOLDER_OUT_OF_SIGHT) return age_of(fd, dir) > ABANDONED_S;
    return state == HOLDER_GONE;
}

/* Removes the abandoned temporary files of `target` in a folder, or those of any target if it is NULL. */
static void sweep(const char *dir, const char *target)
{
    const char **names;
    size_t n;
    if (file_list(dir, &names, &n, NULL) != ST_OK) return;
    for (size_t i = 0; i < n; i++) {
        char path[PATH_MAX + NAME_MAX + 2];
        struct temp_name name = read_name(names[i]);
        size_t length = name.target_length;
        if (!length) continue;
        if (target && (strlen(target) != length || memcmp(target, names[i], length) != 0)) continue;
        snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        if (fd < 0) continue;
        if (is_abandoned(fd, dir, &name)) unlink(path);
        close(fd);
    }
    mem_free(names);
}

void atomic_file_sweep(const char *dir)
{
    sweep(dir, NULL);
}

void atomic_file_sweep_beside(const char *path)
{
    char dir[PATH_MAX];
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    folder_of(path, dir);
    sweep(dir, name);
}
