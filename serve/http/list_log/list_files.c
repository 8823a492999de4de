/* Names the files in which `mtps serve` logs the recommendation lists that it has served, and writes them to a
 * folder or an object store. */
#include "serve/http/list_log/list_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/remote/remote.h"

enum {
    FOLDER_MINUTES = 10,
    SWEEP_SECONDS = 600,
    LONGEST_PLACE =
        PATH_MAX - 2 * NAME_MAX - 2 /* the longest folder or address that leaves room for a model's and a file's name */
};

static enum status check_folder(const char *folder, struct error *err)
{
    enum status st = file_mkdirs(folder, err);
    if (st != ST_OK && (errno == ENOSPC || errno == EDQUOT)) return ST_OK;
    if (st == ST_OK && access(folder, W_OK | X_OK) != 0)
        st = file_error(ST_CANTCREATE, err, "cannot write into this folder", folder);
    if (st == ST_OK) return ST_OK;
    return error_hint(err, st, "give --log-lists a folder that the server may write to");
}

enum status list_files_check(const char *place, struct error *err)
{
    if (!*place || strlen(place) > LONGEST_PLACE)
        return error_set(err, ST_USAGE, "--log-lists: expected a folder or an address of 1 to %d bytes", LONGEST_PLACE);
    return address_is(place) ? address_check(place, err) : check_folder(place, err);
}

void list_files_begin(struct list_files *f, double time)
{
    const time_t seconds = (time_t)time;
    const char *slash = f->place[strlen(f->place) - 1] == '/' ? "" : "/";
    struct tm t = {0};
    gmtime_r(&seconds, &t);
    snprintf(f->path, sizeof f->path, "%s%s%s/%04d-%02d-%02d/%02d-%02d/%02d%02d%02d-%016" PRIx64 "-%" PRIu64 ".jsonl",
             f->place, slash, f->model, t.tm_year + 1900, t.tm_mon + 1, t.tm_mday, t.tm_hour,
             t.tm_min - t.tm_min % FOLDER_MINUTES, t.tm_hour, t.tm_min, t.tm_sec, f->writer, ++f->n_named);
}

/* Makes the current file's folders. That is done for each file, because somebody may delete old ones. */
static enum status make_folder(const struct list_files *f, struct error *err)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(f->path, '/') - f->path), f->path);
    return file_mkdirs(folder, err);
}

/* Opens a temporary file in the hidden folder MODEL/.writing. If the file system allows, the file has no name, and
 * so vanishes if the server is killed. Otherwise it is left behind, until a later call in any server removes it. */
static enum status open_hidden(struct list_files *f, struct atomic_file *file, struct error *err)
{
    char folder[PATH_MAX], path[PATH_MAX + sizeof "/lists"];
    snprintf(folder, sizeof folder, "%s/%s/.writing", f->place, f->model);
    snprintf(path, sizeof path, "%s/lists", folder);
    TRY(file_mkdirs(folder, err));
    if (f->swept == 0 || clock_seconds() - f->swept > SWEEP_SECONDS) {
        atomic_file_sweep(folder);
        f->swept = clock_seconds();
    }
    return atomic_file_open_unnamed(path, 0666, file, err);
}

enum status list_files_write(struct list_files *f, struct text text, struct error *err)
{
    struct atomic_file file;
    if (address_is(f->place)) return remote_put(f->path, text.s, text.n, err);
    TRY(open_hidden(f, &file, err));
    memcpy(file.path, f->path, sizeof file.path);
    enum status st = file_write_all(file.fd, f->path, text.s, text.n, err);
    if (st == ST_OK) st = make_folder(f, err);
    return atomic_file_close(&file, st, ATOMIC_SYNC_CONTENTS, err);
}
