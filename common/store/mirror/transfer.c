#include "common/store/mirror/transfer.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/remote/remote.h"
#include "common/store/ckpt/indexed_file.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/journal.h"
#include "common/store/mirror/scan.h"
#include "common/store/run_dir.h"

enum { PARALLEL_FILES = 4 };

/* ---- several files at a time ---- */

/* A file, with its local path and its address in the mirror. */
struct item {
    const struct transfer *transfer;
    struct mirror_file *file;
    char path[PATH_MAX], object[PATH_MAX];
};
typedef enum status item_work(const struct item *item, struct error *err);

struct pool {
    const struct transfer *transfer;
    struct mirror_files *files;
    item_work *work;
    atomic_size_t next;
    atomic_bool failed; /* set by the first thread that fails, which also stores its error below */
    enum status status;
    struct error err;
};

static enum status work_on(const struct pool *p, struct mirror_file *file, struct error *err)
{
    const struct transfer *t = p->transfer;
    struct item item = {.transfer = t, .file = file};
    TRY(manifest_path(t->run_dir, file->path, item.path, sizeof item.path, err));
    TRY(manifest_path(t->address, file->object, item.object, sizeof item.object, err));
    return p->work(&item, err);
}

static void take_items(struct pool *p, struct mirror_pulse pulse)
{
    const struct remote_patience outer = remote_set_patience((struct remote_patience){.stop = p->transfer->stop});
    while (!atomic_load(&p->failed)) {
        struct error err;
        size_t i = atomic_fetch_add(&p->next, 1);
        if (i >= p->files->n) break;
        enum status st = work_on(p, &p->files->v[i], &err);
        if (st == ST_OK && pulse.beat) st = pulse.beat(pulse.arg, &err);
        if (st == ST_OK || atomic_exchange(&p->failed, true)) continue;
        p->status = st;
        p->err = err;
    }
    remote_set_patience(outer);
}

static void *help(void *pool)
{
    take_items(pool, (struct mirror_pulse){0});
    return NULL;
}

/* Calls `work` for each file, on several threads. After a failure no further file is begun. *n_begun may be NULL. */
static enum status for_each(const struct transfer *t, struct mirror_files *files, item_work *work, size_t *n_begun,
                            struct error *err)
{
    struct pool p = {.transfer = t, .files = files, .work = work};
    struct background helpers[PARALLEL_FILES - 1] = {0};
    /* A helper thread that cannot start only makes the transfer slower. */
    for (size_t i = 0; i + 1 < PARALLEL_FILES && i + 1 < files->n; i++)
        if (background_start(&helpers[i], "mirror files", "a thread that copies files", help, &p, NULL) != ST_OK) break;
    take_items(&p, t->pulse);
    for (size_t i = 0; i + 1 < PARALLEL_FILES; i++) background_join(&helpers[i]);
    if (n_begun) *n_begun = atomic_load(&p.next);
    if (p.status != ST_OK && err) *err = p.err;
    return p.status;
}

static bool has_hash(const void *bytes, size_t n, const struct mirror_file *f)
{
    char hash[SHA256_HEX];
    bytes_sha256(bytes, n, hash);
    return !strcmp(hash, f->sha256);
}

/* ---- up ---- */

static enum status has_changed(const struct item *item, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: has changed while it was copied", item->path);
}

static enum status upload_piece(const struct item *item, struct error *err)
{
    const struct mirror_file *f = item->file;
    char *bytes = mem_alloc(f->bytes);
    if (!bytes) return mem_error(err, item->path, f->bytes);
    enum status st = mirror_read_piece(item->transfer->run_dir, f, bytes, err);
    if (st == ST_OK && !has_hash(bytes, f->bytes, f)) st = has_changed(item, err);
    if (st == ST_OK) st = remote_put(item->object, bytes, f->bytes, err);
    mem_free(bytes);
    return st;
}

static enum status upload_file(const struct item *item, struct error *err)
{
    uint64_t bytes;
    enum status st = remote_upload(item->path, item->object, err);
    bool is_same = mirror_stamp(item->path, &bytes) == item->file->stamp;
    return is_same ? st : has_changed(item, err);
}

static enum status upload(const struct item *item, struct error *err)
{
    bool is_piece = mirror_file_is_piece(item->file);
    enum status st = is_piece ? upload_piece(item, err) : upload_file(item, err);
    if (st != ST_OK) item->file->object = NULL;
    return st;
}

enum status transfer_upload(const struct transfer *t, struct mirror_files *files, struct error *err)
{
    size_t n_begun;
    enum status st = for_each(t, files, upload, &n_begun, err);
    for (size_t i = n_begun; i < files->n; i++) files->v[i].object = NULL;
    return st;
}

/* ---- down ---- */

static enum status is_damaged(const struct item *item, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: the object is damaged", item->object);
}

static enum status write_piece(const struct item *item, const char *bytes, struct error *err)
{
    int fd = open(item->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0) return file_error(ST_CANTCREATE, err, "cannot be created", item->path);
    enum status st = lseek(fd, (off_t)item->file->offset, SEEK_SET) < 0
                         ? file_error(ST_IO, err, "cannot be written", item->path)
                         : file_write_all(fd, item->path, bytes, item->file->bytes, err);
    close(fd);
    return st;
}

static enum status download_piece(const struct item *item, struct error *err)
{
    char *bytes;
    size_t n;
    enum status st = remote_get(item->object, &bytes, &n, MIRROR_PIECE_BYTES, err);
    if (st != ST_OK) return st == ST_DATA ? is_damaged(item, err) : st;
    bool is_whole = n == item->file->bytes && has_hash(bytes, n, item->file);
    st = is_whole ? write_piece(item, bytes, err) : is_damaged(item, err);
    mem_free(bytes);
    return st;
}

static bool is_there(const struct item *item)
{
    const struct mirror_file *f = item->file;
    char hash[SHA256_HEX];
    uint64_t bytes;
    if (!f->sha256 || !mirror_stamp(item->path, &bytes) || bytes != f->bytes) return false;
    /* For a checkpoint's file of embedding rows, the listed hash is that of the index at the file's end, if it has
     * one. */
    if (*mirror_file_checkpoint(f).text && indexed_file_check(item->path, f->sha256, NULL) == ST_OK) return true;
    return file_sha256(item->path, hash, NULL) == ST_OK && !strcmp(hash, f->sha256);
}

static enum status download_file(const struct item *item, struct error *err)
{
    if (is_there(item)) return ST_OK;
    enum status st = remote_download(item->object, item->path, err);
    if (st == ST_OK && item->file->sha256 && !is_there(item)) st = is_damaged(item, err);
    if (st != ST_OK) unlink(item->path);
    return st;
}

/* Syncs the file, and the folders from there up to the run directory. */
static enum status sync_upwards(const struct item *item, struct error *err)
{
    char path[PATH_MAX];
    memcpy(path, item->path, sizeof path);
    while (strlen(path) > strlen(item->transfer->run_dir)) {
        TRY(file_fsync(path, err));
        *strrchr(path, '/') = '\0';
    }
    return ST_OK;
}

static enum status download(const struct item *item, struct error *err)
{
    char folder[PATH_MAX];
    memcpy(folder, item->path, sizeof folder);
    *strrchr(folder, '/') = '\0';
    TRY(file_mkdirs(folder, err));
    bool is_piece = mirror_file_is_piece(item->file);
    enum status st = is_piece ? download_piece(item, err) : download_file(item, err);
    if (st != ST_OK) return error_wrap(err, st, "the copy of %s", item->file->path);
    return sync_upwards(item, err);
}

static enum status download_if_whole(const struct item *item, struct error *err)
{
    enum status st = download(item, err);
    bool is_dispensable =
        mirror_file_is_under(item->file, MIRROR_CHECKPOINTS) || mirror_file_is_under(item->file, RUN_PASSES "/");
    if (st != ST_NOINPUT || !is_dispensable) return st;
    log_line(LOG_WARN, "mirror", "%s", err->text);
    item->file->object = NULL;
    return ST_OK;
}

enum status transfer_download(const struct transfer *t, struct mirror_files *files, bool tolerant, struct error *err)
{
    return for_each(t, files, tolerant ? download_if_whole : download, NULL, err);
}

/* ---- deleting ---- */

static enum status remove_object(const struct item *item, struct error *err)
{
    return remote_remove(item->object, err);
}

enum status transfer_remove(const struct transfer *t, struct mirror_files *files, struct error *err)
{
    return for_each(t, files, remove_object, NULL, err);
}

/* Deletes every file at or below `name` in the run directory that is not in `files`. The journal is always deleted,
 * because the mirror stores its files in pieces, from which a restore writes them anew. */
static enum status prune(const char *run_dir, const char *name, const struct mirror_files *files, struct error *err)
{
    char path[PATH_MAX], inner[PATH_MAX];
    const char **names;
    size_t n;
    if (mirror_files_find(files, name, 0)) return ST_OK;
    TRY(manifest_path(run_dir, name, path, sizeof path, err));
    snprintf(inner, sizeof inner, "%s/", name);
    bool stays = strcmp(name, RUN_JOURNAL) != 0 && presence_may_be_dir(path) && mirror_files_under(files, inner);
    if (!stays) return file_remove_tree(path, err);
    TRY(file_list(path, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        st = manifest_path(name, names[i], inner, sizeof inner, err);
        if (st == ST_OK) st = prune(run_dir, inner, files, err);
    }
    mem_free(names);
    return st;
}

enum status transfer_prune(const char *run_dir, const struct mirror_files *files, struct error *err)
{
    for (const char *const *folder = MIRROR_FOLDERS; *folder; folder++) TRY(prune(run_dir, *folder, files, err));
    return ST_OK;
}
