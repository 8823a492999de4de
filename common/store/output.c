#include "common/store/output.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/privacy.h"
#include "common/base/os/terminal.h"

struct output {
    FILE *file;
    struct atomic_file atomic; /* its fd is -1 when the output is written straight to */
    bool keeps_old_file;       /* a new file would lose readers, so the contents are copied into the old one */
    char name[]; /* as the user wrote it */
};

/* ---- what stands at a path ---- */

enum place { PLACE_NEW, PLACE_FILE, PLACE_STREAM, PLACE_STDOUT, PLACE_NONE };

static enum status refuse(const char *path, const char *why, struct error *err)
{
    return error_set(err, ST_CANTCREATE, "%s: cannot be created: %s", path, why);
}

/* Folder of a path, "." when none is named. */
static void folder_of(const char *path, char out[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    int n = slash ? (int)(slash - path) : 0;
    if (!slash)
        snprintf(out, PATH_MAX, ".");
    else
        snprintf(out, PATH_MAX, "%.*s", n ? n : 1, path);
}

static enum status look_at(const char *path, enum place *place, struct stat *s, struct error *err)
{
    struct stat out, link;
    if (!strcmp(path, "-")) {
        *place = PLACE_STDOUT;
        return ST_OK;
    }
    if (strlen(path) + 32 > PATH_MAX) return refuse(path, strerror(ENAMETOOLONG), err);
    if (stat(path, s)) {
        if (errno != ENOENT) return refuse(path, strerror(errno), err);
        if (lstat(path, &link) == 0) return refuse(path,
            "it is a symbolic link whose target does not exist", err);
        *place = PLACE_NEW;
        return ST_OK;
    }
    if (S_ISDIR(s->st_mode)) return error_hint(err, refuse(path, strerror(EISDIR), err),
                                               "give the name of a file, not of a folder");
    if (S_ISBLK(s->st_mode)) return refuse(path, "it is a block device", err);
    bool is_stdout = fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == s->st_dev && out.st_ino == s->st_ino;
    *place = is_stdout ? PLACE_STDOUT : S_ISREG(s->st_mode) ? PLACE_FILE : PLACE_STREAM;
    return ST_OK;
}

enum status output_check(const char *path, struct error *err)
{
    enum place place;
    struct stat s;
    char target[PATH_MAX], folder[PATH_MAX];
    TRY(look_at(path, &place, &s, err));
    if (place == PLACE_STDOUT) return ST_OK;
    if (place == PLACE_STREAM) return access(path, W_OK) ? refuse(path, strerror(errno), err) : ST_OK;
    if (place == PLACE_FILE && !realpath(path, target)) return refuse(path, strerror(errno), err);
    folder_of(place == PLACE_FILE ? target : path, folder);
    return access(folder, W_OK | X_OK) ? refuse(path, strerror(errno), err) : ST_OK;
}

bool output_is_stdout(const char *path)
{
    enum place place = PLACE_NONE;
    struct stat s;
    return look_at(path, &place, &s, NULL) == ST_OK && place == PLACE_STDOUT;
}

bool output_is_stream(const char *path)
{
    enum place place = PLACE_NONE;
    struct stat s;
    return look_at(path, &place, &s, NULL) == ST_OK && (place == PLACE_STDOUT || place == PLACE_STREAM);
}

bool output_is_file(const char *path, const char *file)
{
    struct stat a, b;
    return stat(path, &a) == 0 && stat(file, &b) == 0 && S_ISREG(a.st_mode) && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

bool output_is_below(const char *path, const char *dir)
{
    char target[PATH_MAX], folder[PATH_MAX], real[PATH_MAX], top[PATH_MAX];
    folder_of(realpath(path, target) ? target : path, folder);
    if (!realpath(folder, real) || !realpath(dir, top)) return false;
    size_t n = strlen(top);
    return !strncmp(real, top, n) && (!real[n] || real[n] == '/' || n == 1);
}

/* ---- writing ---- */

/* A new file beside the target; *old: what it replaces, or NULL. */
static enum status open_temp(struct output *o, const char *target, const struct stat *old, struct error *err)
{
    atomic_file_sweep_beside(target); /* a killed command may have left a large one */
    if (atomic_file_open_unnamed(target, old ? 0600 : 0666, &o->atomic, NULL) != ST_OK)
        return refuse(o->name, strerror(errno), err);
    if (!old) privacy_limit(o->atomic.fd);
    int fd = fcntl(o->atomic.fd, F_DUPFD_CLOEXEC, 0);
    const enum privacy_heritage inherited = fd >= 0 && old ? privacy_inherit(fd, target, old) : INHERITED_ALL;
    o->keeps_old_file = inherited == INHERITED_PART;
    if (fd >= 0 && inherited != INHERITED_NOTHING && (o->file = fdopen(fd, "wb"))) return ST_OK;
    enum status st = refuse(o->name, strerror(errno), err);
    if (fd >= 0) close(fd);
    atomic_file_discard(&o->atomic);
    return st;
}

static enum status open_place(struct output *o, struct error *err)
{
    enum place place;
    struct stat s;
    TRY(look_at(o->name, &place, &s, err));
    if (place == PLACE_STDOUT) {
        terminal_carry_data(true);
        o->file = stdout;
        return ST_OK;
    }
    if (place == PLACE_STREAM) {
        int fd = open(o->name, O_WRONLY | O_NOCTTY | O_CLOEXEC);
        o->file = fd < 0 ? NULL : fdopen(fd, "wb");
        return o->file ? ST_OK : refuse(o->name, strerror(errno), err);
    }
    if (place == PLACE_NEW) return open_temp(o, o->name, NULL, err);
    char target[PATH_MAX];
    if (!realpath(o->name, target)) return refuse(o->name, strerror(errno), err);
    return open_temp(o, target, &s, err);
}

enum status output_open(const char *path, struct output **out, struct error *err)
{
    size_t n = strlen(path) + 1;
    struct output *o = mem_zeroed(1, sizeof *o + n);
    if (!o) return mem_error(err, path, n);
    memcpy(o->name, path, n);
    o->atomic.fd = -1;
    enum status st = open_place(o, err);
    if (st == ST_OK) {
        *out = o;
        return ST_OK;
    }
    mem_free(o);
    return st;
}

FILE *output_stream(struct output *o)
{
    return o->file;
}

static enum status write_failed(const struct output *o, struct error *err)
{
    int why = errno;
    const char *name = o->file == stdout ? "standard output" : o->name;
    error_set(err, ST_IO, "%s: cannot write it: %s", name, strerror(why));
    return file_hint(err, ST_IO, why);
}

enum status output_status(struct output *o, struct error *err)
{
    return ferror(o->file) ? write_failed(o, err) : ST_OK;
}

/* Overwrites the old file with the complete new one. It reserves the space first, so that a full disk harms nothing. */
static enum status overwrite(const struct output *o, int old, struct error *err)
{
    struct stat s;
    if (fstat(o->atomic.fd, &s) != 0) return write_failed(o, err);
    if (fallocate(old, FALLOC_FL_KEEP_SIZE, 0, s.st_size) != 0 && (errno == ENOSPC || errno == EDQUOT))
        return write_failed(o, err);
    char block[1 << 16];
    for (off_t at = 0; at < s.st_size;) {
        const ssize_t n = pread(o->atomic.fd, block, sizeof block, at);
        if (n <= 0) return write_failed(o, err);
        TRY(file_write_all(old, o->name, block, (size_t)n, err));
        at += n;
    }
    return ftruncate(old, s.st_size) != 0 || fsync(old) != 0 ? write_failed(o, err) : ST_OK;
}

static enum status close_temp(struct output *o, enum status st, struct error *err)
{
    const int old = st == ST_OK && o->keeps_old_file ? open(o->atomic.path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (old < 0) return atomic_file_close(&o->atomic, st, ATOMIC_SYNC_CONTENTS, err);
    st = overwrite(o, old, err);
    close(old);
    atomic_file_discard(&o->atomic);
    return st;
}

enum status output_close(struct output *o, enum status st, struct error *err)
{
    if (st == ST_OK && (fflush(o->file) || ferror(o->file))) st = write_failed(o, err);
    if (o->file == stdout) terminal_carry_data(false);
    if (o->file != stdout && fclose(o->file) && st == ST_OK) st = write_failed(o, err);
    if (o->atomic.fd >= 0) st = close_temp(o, st, err);
    mem_free(o);
    return st;
}
