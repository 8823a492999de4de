#include "data/counters/stored/state_files.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/cpu_account.h"
#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/privacy.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"

#define WHAT "the states of counters"

void state_files_remove(struct state_files *files, size_t i)
{
    close(files->v[i].fd);
    files->v[i] = files->v[--files->n];
}

void state_files_close(struct state_files *files)
{
    for (size_t i = 0; i < files->n; i++) close(files->v[i].fd);
    mem_free(files->v);
    *files = (struct state_files){0};
}

struct state_file *state_files_find(const struct state_files *files, uint64_t id)
{
    for (size_t i = 0; files && i < files->n; i++)
        if (files->v[i].id == id) return &files->v[i];
    return NULL;
}

static const char *shown_name(const struct state_file *file)
{
    return file && *file->path ? file->path : "a file of counters";
}

enum status state_files_add(struct state_files *files, const struct state_file *file, struct error *err)
{
    if (state_files_find(files, file->id)) return ST_OK;
    TRY(ARRAY_NEED(files->v, files->capacity, files->n + 1, WHAT, err));
    int fd = file->fd >= 0 ? fcntl(file->fd, F_DUPFD_CLOEXEC, 0) : shared_file_open(file->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return file_error(ST_NOINPUT, err, "cannot open " WHAT, shown_name(file));
    files->v[files->n] = *file;
    files->v[files->n++].fd = fd;
    return ST_OK;
}

enum status state_files_damaged(const struct state_files *files, const struct snapshot_block *block, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: " WHAT " at byte %" PRIu64 " are damaged or missing",
              shown_name(state_files_find(files, block->file)), block->offset);
    return error_hint(err, ST_NOINPUT, "restore the file, or use another checkpoint");
}

enum status state_files_read(const struct state_files *files, const struct snapshot_block *block, struct buffer *out,
                             struct error *err)
{
    const struct state_file *file = state_files_find(files, block->file);
    if (!file || block->bytes > file->bytes || block->offset > file->bytes - block->bytes)
        return state_files_damaged(files, block, err);
    buffer_clear(out);
    char *to = buffer_extend(out, block->bytes);
    if (!to) return mem_error(err, WHAT, block->bytes);
    ssize_t got = full_read(file->fd, to, block->bytes, block->offset);
    if (got < 0) return file_error(ST_IO, err, "cannot read " WHAT, shown_name(file));
    bool is_sound = (uint64_t)got == block->bytes && hash_bytes(to, block->bytes, 0) == block->checksum;
    return is_sound ? ST_OK : state_files_damaged(files, block, err);
}

void state_file_name_in(struct state_file *file, const char *folder)
{
    snprintf(file->path, sizeof file->path, "%s/%016" PRIx64 "%016" PRIx64 STATE_FILE_SUFFIX, folder, file->id,
             file->bytes);
}

/* ---- writing ---- */

/* Opens a file without a name, in memory if the folder is not writable. Exporting an earlier release's checkpoint
 * must work even if only the output folder is writable. */
static enum status open_unnamed(const char *folder, int *fd, struct error *err)
{
    enum status st = scratch_open(folder, fd, err);
    if (st == ST_CANTCREATE) *fd = memfd_create("counters", MFD_CLOEXEC);
    return *fd >= 0 ? ST_OK : st;
}

enum status state_writer_open(const char *folder, bool is_named, struct state_writer *out, struct error *err)
{
    struct state_file unfinished = {0};
    *out = (struct state_writer){.folder = folder, .is_named = is_named, .lock = PTHREAD_MUTEX_INITIALIZER};
    if (!is_named) return open_unnamed(folder, &out->file.fd, err);
    state_file_name_in(&unfinished, folder);
    shared_file_refresh(unfinished.path);
    TRY(atomic_file_open_unnamed(unfinished.path, 0666, &out->file, err));
    privacy_limit(out->file.fd);
    return ST_OK;
}

static uint64_t take_place(struct state_writer *w, struct text bytes)
{
    struct state_watcher *watcher = w->watcher;
    pthread_mutex_lock(&w->lock);
    /* The threads write one at a time, so more cores would not help. */
    const enum cpu_use use = cpu_account_switch(CPU_SERIAL);
    const enum cpu_growth growth = cpu_account_mark(CPU_LOCAL);
    const uint64_t offset = w->sum.bytes;
    file_sum_add(&w->sum, bytes.s, bytes.n);
    if (watcher) {
        watcher->id = 0;
        watcher->see(watcher->arg, offset, bytes);
    }
    cpu_account_mark(growth);
    cpu_account_switch(use);
    pthread_mutex_unlock(&w->lock);
    return offset;
}

enum status state_writer_add(struct state_writer *w, struct text bytes, struct snapshot_block *block, struct error *err)
{
    block->bytes = bytes.n;
    block->checksum = hash_bytes(bytes.s, bytes.n, 0);
    block->offset = take_place(w, bytes);
    if (full_write(w->file.fd, bytes.s, bytes.n, block->offset) == bytes.n) return ST_OK;
    return file_error(ST_IO, err, "cannot write " WHAT, w->folder);
}

static void name_blocks(struct buffer *snapshots, uint64_t id)
{
    struct text rest = {snapshots->text, snapshots->n};
    for (struct counter_snapshot s; counter_past_next(&rest, &s);)
        for (size_t i = 0; i < s.n_blocks; i++) ((struct snapshot_block *)s.blocks)[i].file = id;
}

/* Renames a completely written file of counter states to its final name, and adds it to `files`. It is not synced to
 * disk: a file from the cache is verified before use, and a checkpoint syncs the files that it stores. */
static enum status close_named(struct state_writer *w, struct state_file *file, struct state_files *files,
                               struct error *err)
{
    state_file_name_in(file, w->folder);
    memcpy(w->file.path, file->path, sizeof file->path);
    file->fd = -1;
    TRY(atomic_file_close(&w->file, ST_OK, ATOMIC_SYNC_NONE, err));
    return state_files_add(files, file, err);
}

enum status state_writer_close(struct state_writer *w, enum status written, struct buffer *snapshots,
                               struct state_files *files, struct error *err)
{
    struct state_file file = {.id = file_sum_value(&w->sum), .bytes = w->sum.bytes, .fd = w->file.fd};
    enum status st = written == ST_OK && snapshots->failed ? mem_error(err, WHAT, snapshots->n) : written;
    if (st == ST_OK && file.bytes) {
        name_blocks(snapshots, file.id);
        if (w->watcher) w->watcher->id = file.id;
        if (w->is_named) return close_named(w, &file, files, err);
        st = state_files_add(files, &file, err);
    }
    if (w->is_named)
        atomic_file_discard(&w->file);
    else
        close(w->file.fd);
    return st;
}

const char *state_files_temporary_folder(const struct data_cfg *data)
{
    if (data->cache && access(data->cache, W_OK) == 0) return data->cache;
    const char *dir = getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}
