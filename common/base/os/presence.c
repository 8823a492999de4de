#include "common/base/os/presence.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/shared_file.h"
#include "common/base/read_warnings.h"

bool presence_is_absent(int code)
{
    return code == ENOENT || code == ENOTDIR;
}

/* Turns the errno of a failed call into a status. Absence is no failure. */
static enum status fail_unless_absent(const char *path, struct error *err)
{
    if (presence_is_absent(errno)) return ST_OK;
    return file_error(ST_NOINPUT, err, "cannot read it", path);
}

/* Calls stat(), for which absence is no failure. out->st_mode is 0 unless the path was found. */
static enum status look(const char *path, struct stat *out, struct error *err)
{
    if (shared_file_stat(path, out) == 0) return ST_OK;
    *out = (struct stat){0};
    return fail_unless_absent(path, err);
}

bool presence_may_exist(const char *path)
{
    struct stat s;
    return look(path, &s, NULL) != ST_OK || s.st_mode;
}

enum status presence_find_dir(const char *path, bool *found, struct error *err)
{
    struct stat s;
    const enum status st = look(path, &s, err);
    *found = S_ISDIR(s.st_mode);
    return st;
}

bool presence_may_be_dir(const char *path)
{
    bool found;
    return presence_find_dir(path, &found, NULL) != ST_OK || found;
}

bool presence_may_be_same(const char *a, const char *b)
{
    struct stat x, y;
    if (look(a, &x, NULL) != ST_OK) return presence_may_exist(b);
    if (!x.st_mode) return false;
    if (look(b, &y, NULL) != ST_OK) return true;
    return y.st_mode && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

enum status presence_list(const char *dir, const char ***names, size_t *n, struct error *err)
{
    struct error why;
    *names = NULL;
    *n = 0;
    const enum status st = file_list(dir, names, n, &why);
    if (st == ST_OK || (st == ST_NOINPUT && presence_is_absent(errno))) return ST_OK;
    if (err) *err = why;
    return st;
}

DIR *presence_open_dir(const char *path)
{
    DIR *dir = opendir(path);
    return dir || presence_is_absent(errno) ? dir : opendir(path);
}

/* ---- warnings ---- */

/* Logs directly, and not by read_warn(): the warning is about this moment and this user, so it must not be stored
 * with cached rows. */
void presence_warn(const struct error *why, const char *consequence)
{
    struct read_warnings *collection = read_warnings_collect(NULL);
    read_warn((struct read_warning){.subject = why->text, .topic = "files"}, "%s; %s", why->text, consequence);
    read_warnings_collect(collection);
}

void presence_warn_of(const char *path, int code, const char *consequence)
{
    struct error why;
    errno = code;
    if (fail_unless_absent(path, &why) != ST_OK) presence_warn(&why, consequence);
}

bool presence_is_found(const char *path, const char *consequence)
{
    struct stat s;
    struct error why;
    if (look(path, &s, &why) != ST_OK) presence_warn(&why, consequence);
    return s.st_mode;
}

static enum status check_readable(const char *path, int levels, struct error *err)
{
    char inner[PATH_MAX];
    const char **names;
    size_t n;
    bool is_dir;
    TRY(presence_find_dir(path, &is_dir, err));
    if (!is_dir || !levels) return access(path, R_OK) == 0 ? ST_OK : fail_unless_absent(path, err);
    enum status st = presence_list(path, &names, &n, err);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        snprintf(inner, sizeof inner, "%s/%s", path, names[i]);
        st = check_readable(inner, levels - 1, err);
    }
    mem_free(names);
    return st;
}

enum status presence_check_readable(const char *path, struct error *err)
{
    return check_readable(path, 2, err);
}

bool presence_is_unreadable(const char *path, const char *consequence)
{
    struct error why;
    if (presence_check_readable(path, &why) == ST_OK) return false;
    presence_warn(&why, consequence);
    return true;
}
