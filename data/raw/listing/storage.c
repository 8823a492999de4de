/* POSIX files. Addresses go to storage_objects.c. */
#include "data/raw/listing/storage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/file_calls.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"
#include "common/remote/remote.h"
#include "data/raw/listing/storage_objects.h"

/* By how much a file server's clock may differ from ours without harm. */
static const double CLOCK_DOUBT_S = 1800;
enum { ZFS_MAGIC = 0x2fc12fc1 };

static enum storage_kind kind_of(unsigned type)
{
    if (type == DT_UNKNOWN || type == DT_LNK) return STORAGE_UNKNOWN;
    if (type == DT_DIR) return STORAGE_FOLDER;
    return type == DT_REG ? STORAGE_FILE : STORAGE_OTHER;
}

int storage_stat(const char *path, struct storage_info *out)
{
    struct stat info;
    *out = (struct storage_info){0};
    if (address_is(path)) return objects_stat(path, out);
    /* With cached attributes, a file that grows on another host would seem unchanged, so they are fetched afresh.
     * Old files are not worth that round trip. */
    bool is_old = !stat(path, &info) && clock_unix_seconds() - (double)info.st_ctime > CLOCK_DOUBT_S;
    if (!is_old && shared_file_stat(path, &info)) return errno;
    *out = (struct storage_info){kind_of(IFTODT(info.st_mode)), source_guard_of(&info)};
    return 0;
}

bool storage_has(const char *folder, const char *name)
{
    char path[2 * PATH_MAX];
    if (address_is(folder)) return objects_has(folder, name);
    snprintf(path, sizeof path, "%s/%s", folder, name);
    /* A network file system may cache that a name is absent. But the folder has just been listed, which refreshes
     * that cache, so a plain access() is reliable. */
    if (access(path, F_OK) == 0) return true;
    return !presence_is_absent(errno) &&
           presence_is_found(path, "if it is the log of a table, deleted rows may be read");
}

static int resolve_local(const char *path, char out[PATH_MAX])
{
    struct file_call call = {.path = path};
    file_calls_begin(&call);
    int why = realpath(path, out) ? 0 : errno;
    file_calls_end(&call);
    return why;
}

int storage_resolve(const char *path, char out[PATH_MAX])
{
    if (!address_is(path)) return resolve_local(path, out);
    size_t n = strlen(path);
    while (path[n - 1] == '/') n--;
    snprintf(out, PATH_MAX, "%.*s", (int)n, path);
    return 0;
}

/* Whether the path is in an object store that may keep a file's times from before its upload. Those do not tell when
 * it arrived. */
static bool has_writers_times(const char *path)
{
    return address_is(path) && !remote_times_are_arrivals(path);
}

bool storage_is_local(const char *path)
{
    static const uint32_t local[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,       BTRFS_SUPER_MAGIC, TMPFS_MAGIC,
                                     F2FS_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC, ZFS_MAGIC};
    struct statfs info;
    if (address_is(path) || statfs(path, &info)) return false;
    for (size_t i = 0; i < sizeof local / sizeof *local; i++)
        if ((uint32_t)info.f_type == local[i]) return true;
    return false;
}

double storage_least_age(const char *path, int64_t time_ns)
{
    if (has_writers_times(path)) return 0;
    double age = clock_unix_seconds() - 1e-9 * (double)time_ns;
    return address_is(path) || storage_is_local(path) ? age : age - CLOCK_DOUBT_S;
}

enum status storage_read(const char *path, char **text, size_t *n, struct error *err)
{
    if (address_is(path)) return objects_read(path, text, n, err);
    return file_read_all(path, text, n, SIZE_MAX - 1, err);
}

/* Returns the next entry of a directory, or NULL with errno 0 at the end. */
static const struct dirent *next_entry(DIR *dir)
{
    for (;;) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e || (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)) return e;
    }
}

static int list_local(const char *path, struct storage_folder *out)
{
    const struct dirent *e;
    DIR *dir = presence_open_dir(path);
    if (!dir) return errno;
    while ((e = next_entry(dir))) {
        const char *name = arena_strdup(&out->arena, e->d_name);
        if (!name || !ARRAY_RESERVE(out->v, out->capacity, out->n + 1)) break;
        out->v[out->n++] = (struct storage_entry){name, kind_of(e->d_type)};
    }
    int why = e ? ENOMEM : errno;
    closedir(dir);
    return why;
}

int storage_list(const char *path, struct storage_folder *out)
{
    *out = (struct storage_folder){0};
    if (address_is(path)) return objects_list(path, out);
    struct file_call call = {.path = path};
    file_calls_begin(&call);
    int why = list_local(path, out);
    file_calls_end(&call);
    return why;
}

void storage_folder_close(struct storage_folder *f)
{
    mem_free(f->v);
    arena_close(&f->arena);
}

bool storage_has_entries(const char *path)
{
    struct storage_info info;
    if (address_is(path)) return !objects_stat(path, &info) && info.kind == STORAGE_FOLDER;
    DIR *dir = presence_open_dir(path);
    if (!dir) return false;
    bool found = next_entry(dir) != NULL;
    closedir(dir);
    return found;
}

/* Whether a process of this host has the file open for writing. It tests that by requesting a read lease, which
 * Linux then refuses. Only the file's owner can get a lease. If a writer opens the file during the test, the kernel
 * sends SIGURG, which is ignored by default. */
static bool has_writer(int fd)
{
    if (fcntl(fd, F_SETSIG, SIGURG)) return false;
    if (fcntl(fd, F_SETLEASE, F_RDLCK)) return errno == EAGAIN;
    fcntl(fd, F_SETLEASE, F_UNLCK);
    return false;
}

/* Whether the file is text whose last line has no end. */
static bool ends_within_line(int fd, uint64_t bytes)
{
    unsigned char tail[256];
    size_t n = bytes < sizeof tail ? bytes : sizeof tail;
    if (pread(fd, tail, n, (off_t)(bytes - n)) != (ssize_t)n) return false;
    for (size_t i = 0; i < n; i++)
        if (tail[i] < '\t') return false;
    return tail[n - 1] != '\n' && tail[n - 1] != '\r';
}

struct file_progress storage_progress(const char *path)
{
    struct file_progress p = {0};
    struct stat info;
    int fd = address_is(path) ? -1 : open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return p;
    /* has_writer() infers a writer from a refused lease. That holds only on a local disk: NFS and SMB also refuse
     * one whenever the server has not delegated the file to this host. */
    p.has_writer = has_writer(fd) && storage_is_local(path);
    p.ends_within_line = !fstat(fd, &info) && info.st_size > 0 && ends_within_line(fd, (uint64_t)info.st_size);
    close(fd);
    return p;
}
