#include "common/store/ckpt/ckpt_rehearse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/os/file.h"
#include "common/store/run_dir.h"

struct rehearsal {
    char folder[PATH_MAX + 32], renamed[PATH_MAX + 32], file[PATH_MAX + 64];
};

/* Tests whether the file system lets the start of a file be overwritten, which HDF5 needs. False sets errno. */
static bool write_twice(const char *path, int flags)
{
    int fd = open(path, flags | O_RDWR | O_CLOEXEC, 0666);
    if (fd < 0) return false;
    if (pwrite(fd, "ab", 2, 0) > 0 && pwrite(fd, "c", 1, 0) > 0) return close(fd) == 0;
    int why = errno;
    close(fd);
    errno = why;
    return false;
}

/* Names the operation that failed and leaves its errno, or gives NULL. */
static const char *failed_operation(const struct rehearsal *r)
{
    if (mkdir(r->folder, 0777)) return NULL;
    if (!write_twice(r->file, O_CREAT | O_TRUNC)) return "write a file out of order";
    if (!write_twice(r->file, 0)) return "change a file";
    return file_rename_new(r->folder, r->renamed) ? NULL : "rename a folder";
}

static bool clear(const struct rehearsal *r)
{
    return file_remove_tree(r->folder, NULL) == ST_OK && file_remove_tree(r->renamed, NULL) == ST_OK;
}

enum status ckpt_rehearse(const char *run_dir, struct error *err)
{
    struct rehearsal r;
    char place[PATH_MAX]; /* the folder to test: `checkpoints` if it exists, since it may link to another file system */
    run_dir_path(place, run_dir, RUN_CHECKPOINTS);
    if (!file_is_dir(place)) snprintf(place, sizeof place, "%s", run_dir);
    snprintf(r.folder, sizeof r.folder, "%s/.rehearsal", place);
    snprintf(r.renamed, sizeof r.renamed, "%s/.rehearsed", place);
    snprintf(r.file, sizeof r.file, "%s/file", r.folder);
    if (!clear(&r)) return ST_OK; /* files that a killed job has left would spoil the test */
    const char *operation = failed_operation(&r);
    int why = errno;
    clear(&r);
    if (!operation || why == ENOSPC || why == EDQUOT || why == EFBIG) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s cannot hold a checkpoint, because its file system cannot %s (%s)", place,
              operation, strerror(why));
    return error_hint(err, ST_CANTCREATE,
                      "if this is a mounted bucket, put the run directory on a disk or on NFS, "
                      "and set checkpoint.mirror to the bucket's address");
}
