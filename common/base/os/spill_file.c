#include "common/base/os/spill_file.h"

#include <errno.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/full_io.h"
#include "common/base/os/scratch.h"

enum {
    /* The room that stays free on the disk. Other programs need it too, and Kubernetes evicts pods when less than
     * 15% is free. */
    FREE_ONE_IN = 6,
    LEAST_FREE_BYTES = 1 << 30,
    /* The bytes written between two checks of the free space. Other threads and ranks take room meanwhile, so this
     * is small beside what stays free. */
    BYTES_BETWEEN_CHECKS = 1 << 20
};

void spill_file_init(struct spill_file *f, const char *fallback)
{
    *f = (struct spill_file){.local.fd = -1, .fallback = {.dir = fallback, .fd = -1}};
    pthread_mutex_init(&f->lock, NULL);
}

void spill_file_close(struct spill_file *f)
{
    if (f->local.fd >= 0) scratch_close(f->local.fd, f->local.bytes);
    if (f->fallback.fd >= 0) scratch_close(f->fallback.fd, f->fallback.bytes);
    pthread_mutex_destroy(&f->lock);
}

/* ---- the host's disk ---- */

/* Whether a file lies on a disk of this host. Files in memory would count against the job's limit, and another file
 * server may be slower than the fallback. So only the known file systems of disks qualify. */
static bool is_on_own_disk(int fd)
{
    enum { XFS = 0x58465342, ZFS = 0x2fc12fc1 }; /* file system types that the kernel's headers may lack */
    struct statfs fs;
    if (fstatfs(fd, &fs)) return false;
    const uint32_t type = (uint32_t)fs.f_type;
    /* An overlay file system, as in a container, does not tell what lies under it. So this asks for the file's
     * blocks (FIEMAP), which only a disk can list. */
    if (type == OVERLAYFS_SUPER_MAGIC) return !ioctl(fd, FS_IOC_FIEMAP, &(struct fiemap){.fm_length = 1});
    return type == EXT4_SUPER_MAGIC || type == XFS || type == BTRFS_SUPER_MAGIC || type == F2FS_SUPER_MAGIC ||
           type == ZFS;
}

static bool has_room(const struct spill_file *f, uint64_t bytes)
{
    struct statfs fs;
    if (fstatfs(f->local.fd, &fs)) return false;
    const uint64_t block = (uint64_t)fs.f_bsize, room = fs.f_bavail * block;
    const uint64_t size = (fs.f_blocks - fs.f_bfree) * block + room;
    if (room >= bytes + LEAST_FREE_BYTES && room >= bytes + size / FREE_ONE_IN) return true;
    /* Moving to the fallback folder frees nothing if that is on the same disk. */
    struct stat local, fallback;
    return !fstat(f->local.fd, &local) && !stat(f->fallback.dir, &fallback) && local.st_dev == fallback.st_dev;
}

/* Opens f->local, the start of the spill file, in a folder. Returns why the folder cannot be used, or NULL. */
static const char *open_in(struct spill_file *f, const char *dir)
{
    f->local.dir = dir;
    if (scratch_open(dir, &f->local.fd, NULL) != ST_OK) return "cannot be written";
    const char *why = !is_on_own_disk(f->local.fd)         ? "is not on a local disk"
                      : !has_room(f, BYTES_BETWEEN_CHECKS) ? "is short of room"
                                                           : NULL;
    if (!why) return NULL;
    close(f->local.fd);
    f->local.fd = -1;
    return why;
}

static const char *open_local(struct spill_file *f)
{
    const char *chosen = getenv("TMPDIR");
    if (chosen && *chosen) return open_in(f, chosen);
    return open_in(f, "/tmp") ? open_in(f, "/var/tmp") : NULL;
}

static const char *write_local(struct spill_file *f, const void *bytes, size_t n)
{
    struct spill_part *local = &f->local;
    const char *why = local->fd < 0 ? open_local(f) : NULL;
    if (why) return why;
    if (local->bytes + n > f->allowed) {
        if (!has_room(f, n + BYTES_BETWEEN_CHECKS)) return "is short of room";
        f->allowed = local->bytes + n + BYTES_BETWEEN_CHECKS;
    }
    if (full_write(local->fd, bytes, n, local->bytes) < n)
        return errno == ENOSPC || errno == EDQUOT ? "is full" : "cannot be written";
    local->bytes += n;
    return NULL;
}

static void leave_local(struct spill_file *f, const char *why)
{
    static atomic_flag has_told = ATOMIC_FLAG_INIT;
    f->has_left_local = true;
    if (!strcmp(f->local.dir, f->fallback.dir) || atomic_flag_test_and_set(&has_told)) return;
    log_line(LOG_INFO, "data",
             "temporary files go to %s, because %s %s; "
             "to keep them on this host, set TMPDIR to a local disk with room",
             f->fallback.dir, f->local.dir, why);
}

/* ---- both parts ---- */

static _Atomic uint64_t fallback_bytes;

uint64_t spill_file_fallback_bytes(void)
{
    return fallback_bytes;
}

static enum status write_fallback(struct spill_part *part, const void *bytes, size_t n, struct error *err)
{
    if (part->fd < 0) TRY(scratch_open(part->dir, &part->fd, err));
    if (full_write(part->fd, bytes, n, part->bytes) < n)
        return error_set(err, ST_IO, "%s: cannot write a temporary file: %s", part->dir, strerror(errno));
    part->bytes += n;
    fallback_bytes += n;
    return ST_OK;
}

enum status spill_file_append(struct spill_file *f, const void *bytes, size_t n, uint64_t *at, struct error *err)
{
    pthread_mutex_lock(&f->lock);
    *at = f->local.bytes + f->fallback.bytes;
    const char *why = f->has_left_local ? NULL : write_local(f, bytes, n);
    if (why) leave_local(f, why);
    const enum status st = f->has_left_local ? write_fallback(&f->fallback, bytes, n, err) : ST_OK;
    pthread_mutex_unlock(&f->lock);
    if (st == ST_OK) scratch_note_written(n);
    return st;
}

enum status spill_file_read(const struct spill_file *f, uint64_t at, void *to, size_t n, struct error *err)
{
    const bool is_local = at < f->local.bytes;
    const struct spill_part *part = is_local ? &f->local : &f->fallback;
    const ssize_t got = full_read(part->fd, to, n, is_local ? at : at - f->local.bytes);
    if (got == (ssize_t)n) return ST_OK;
    return error_set(err, ST_IO, "%s: cannot read a temporary file: %s", part->dir,
                     got < 0 ? strerror(errno) : "unexpected end of file");
}
