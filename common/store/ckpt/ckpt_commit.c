/* Making a checkpoint durable and visible: temp folder, manifest, rename. */
#include "common/base/cpu_account.h"
#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/base/os/shared_file.h"


/* ---- begin ---- */

static enum status check_space(const char *dir, uint64_t expect_bytes, struct error *err)
{
    struct statvfs s;
    if (statvfs(dir, &s))
        return error_set(err, ST_IO, "%s: cannot determine the free disk space: %s", dir,
                         strerror(errno));
    uint64_t free_bytes = (uint64_t)s.f_bavail * s.f_frsize;
    uint64_t need, more = expect_bytes / 500 + (1 << 20); /* indexes of chunks, small files */
    if (__builtin_add_overflow(expect_bytes, more, &need)) need = UINT64_MAX;
    if (free_bytes >= need) return ST_OK;
    error_set(err, ST_IO,
              "%s: a checkpoint needs about %" PRIu64 " bytes, but only %" PRIu64 " are free", dir,
              need, free_bytes);
    return error_hint(err, ST_IO, "free some space on this disk, or put the run directory on "
                                  "another disk");
}

static enum status make_temp(struct ckpt_save *s, uint64_t attempt, struct error *err)
{
    char temp[CKPT_PATH];
    uint32_t nonce;
    if (getrandom(&nonce, sizeof nonce, 0) != (ssize_t)sizeof nonce)
        return error_set(err, ST_IO, "cannot get a random number to name a temporary folder: %s",
                         strerror(errno));
    int n = snprintf(temp, sizeof temp, "%s/.tmp-%s-a%04" PRIu64 "-%08" PRIx32, s->dir,
                     s->name, attempt, nonce);
    if (n < 0 || (size_t)n >= sizeof temp)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", s->dir);
    s->temp = mem_strdup(temp);
    if (!s->temp) return mem_error(err, temp, strlen(temp));
    if (mkdir(temp, 0777)) {
        enum status st = error_set(err, ST_CANTCREATE, "%s: cannot create the folder: %s",
                                   temp, strerror(errno));
        mem_free(s->temp);
        s->temp = NULL;
        return st;
    }
    return ST_OK; /* training waits: the folder is synced with its files when it gets its name */
}

enum status ckpt_begin(const char *dir, uint64_t step, uint64_t attempt,
                       uint64_t expect_bytes, struct ckpt_save **out, struct error *err)
{
    TRY(file_mkdirs(dir, err));
    TRY(check_space(dir, expect_bytes, err));
    struct ckpt_save *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "checkpoint", sizeof *s);
    s->step = step;
    snprintf(s->name, sizeof s->name, "step-%012" PRIu64, step);
    s->dir = mem_strdup(dir);
    enum status st =
        s->dir ? make_temp(s, attempt, err) : mem_error(err, dir, strlen(dir));
    if (st == ST_OK)
        *out = s;
    else
        ckpt_abandon(s);
    return st;
}

const char *ckpt_save_path(const struct ckpt_save *s)
{
    return s->temp;
}

void ckpt_save_replaces(struct ckpt_save *s)
{
    s->replaces = true;
}

static void save_free(struct ckpt_save *s)
{
    arena_destroy(s->arena);
    mem_free(s->attached);
    mem_free(s->dir);
    mem_free(s->temp);
    mem_free(s);
}

/* What cannot be removed now is swept by the next start. */
static void remove_quietly(const char *path)
{
    enum status st = file_remove_tree(path, NULL);
    (void)st;
}

void ckpt_abandon(struct ckpt_save *s)
{
    if (!s) return;
    if (s->temp) remove_quietly(s->temp);
    save_free(s);
}

/* ---- what the manifest says, read back from the files ---- */

/* Of a table in an incremental file: keys removed, and all rows that there are. */
static enum status count_changes(struct h5 *h, const struct ckpt_table *t, uint64_t *removed,
                                 uint64_t *all, struct error *err)
{
    struct ckpt_column columns[CKPT_COLUMNS], gone;
    enum dtype type;
    size_t rows, cols;
    ckpt_columns(t, columns);
    ckpt_removed_column(t, &gone);
    TRY(h5_describe(h, gone.name, &type, &rows, &cols, err));
    *removed = rows;
    return h5_get_u64(h, columns[0].name, CKPT_TABLE_ROWS, all, err);
}

static enum status count_rows(const char *temp, struct manifest *m,
                              struct manifest_file *f, struct error *err)
{
    char path[CKPT_PATH];
    struct ckpt_column columns[CKPT_COLUMNS];
    struct h5 *h;
    uint64_t sum = 0;
    TRY(manifest_path(temp, f->info.name, path, sizeof path, err));
    TRY(h5_open_unlisted(path, &h, err));
    enum status st = ST_OK;
    for (size_t t = 0; t < m->n_tables && st == ST_OK; t++) {
        enum dtype type;
        size_t rows = 0, cols;
        ckpt_columns(&m->tables[t], columns);
        st = h5_describe(h, columns[0].name, &type, &rows, &cols, err);
        uint64_t all = f->rows[t] = rows;
        if (st == ST_OK && m->meta.base) st = count_changes(h, &m->tables[t], &f->removed[t], &all, err);
        m->table_rows[t] += all;
        sum += rows;
    }
    enum status closed = h5_close(h, st == ST_OK ? err : NULL);
    if (st != ST_OK || closed != ST_OK) return st != ST_OK ? st : closed;
    if (sum == f->info.rows) return ST_OK;
    return error_set(err, ST_IO, "%s: the file contains %" PRIu64 " rows, but its server wrote "
                                 "%" PRIu64,
                     path, sum, f->info.rows);
}

static const struct ckpt_file_info *find_file(const struct ckpt_file_info *files,
                                              size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(files[i].name, name)) return &files[i];
    return NULL;
}

/* Sparse files by number, then dense, state and the attached ones. */
static enum status place_files(const struct ckpt_save *s, struct manifest *m, const struct ckpt_file_info *files,
                               struct error *err)
{
    const size_t n_written = m->n_sparse + 2;
    for (size_t i = 0; i < m->n_files; i++) {
        struct manifest_file *f = &m->files[i];
        char name[64];
        if (i < m->n_sparse)
            manifest_sparse_name(i, m->n_sparse, name);
        else
            snprintf(name, sizeof name, "%s",
                     i == m->n_sparse ? "dense.h5" : "train_state.h5");
        const struct ckpt_file_info *info =
            i < n_written ? find_file(files, n_written, name) : &s->attached[i - n_written];
        if (!info)
            return error_set(err, ST_INTERNAL, "checkpoint: %s was not written", name);
        f->info = *info;
        f->role = manifest_role(info->name);
        f->rows = arena_take(m->arena, m->n_tables, sizeof *f->rows);
        f->removed = arena_take(m->arena, m->n_tables, sizeof *f->removed);
        if (!f->rows || !f->removed) return mem_error(err, name, m->n_tables);
    }
    return ST_OK;
}

static enum status fill_manifest(const struct ckpt_save *s, struct manifest *m,
                                 const struct ckpt_table *tables,
                                 const struct ckpt_file_info *files, struct error *err)
{
    const char *temp = s->temp;
    m->tables = arena_take(m->arena, m->n_tables, sizeof *m->tables);
    m->table_rows = arena_take(m->arena, m->n_tables, sizeof *m->table_rows);
    m->files = arena_take(m->arena, m->n_files, sizeof *m->files);
    if (!m->tables || !m->table_rows || !m->files)
        return mem_error(err, "manifest", m->n_files);
    if (m->n_tables) memcpy(m->tables, tables, m->n_tables * sizeof *tables);
    TRY(place_files(s, m, files, err));
    for (size_t i = 0; i < m->n_files; i++) {
        TRY(manifest_check_file(temp, &m->files[i], false, err));
        if (i < m->n_sparse) TRY(count_rows(temp, m, &m->files[i], err));
    }
    m->tensors = s->tensors;
    m->n_tensors = s->n_tensors;
    m->slots = s->slots;
    m->n_slots = s->n_slots;
    manifest_sum_digest(m, &m->digest);
    return ST_OK;
}

/* ---- commit ---- */

/* One may be incremental, or with another base. */
static enum status same_state(struct ckpt *old, const char *temp, bool *same, struct error *err)
{
    struct ckpt *new;
    struct digest a, b;
    TRY(ckpt_open(temp, false, &new, err));
    enum status st = ckpt_digest(old, &a, err);
    if (st == ST_OK) st = ckpt_digest(new, &b, err);
    ckpt_close(new);
    *same = st == ST_OK && digest_equal(&a, &b);
    return st;
}

/* A folder of this step is there already: the same contents are fine (a resumed
 * run came to the same step), a damaged one makes way. *done: nothing to rename. */
static enum status settle_existing(const struct ckpt_save *s, const char *final, bool *done,
                                   struct error *err)
{
    struct ckpt *old;
    struct error why;
    if (ckpt_open(final, true, &old, &why) == ST_OK) {
        enum status st = same_state(old, s->temp, done, err);
        ckpt_unmark_skipped(old);
        ckpt_close(old);
        TRY(st);
        if (*done) return ST_OK;
        error_set(err, ST_CANTCREATE, "%s: a checkpoint with different contents already exists", final);
        return error_hint(err, ST_CANTCREATE, "use another run directory");
    }
    char aside[CKPT_PATH];
    const char *nonce = strrchr(s->temp, '-');
    const bool stays = presence_is_unreadable(final, "this step is saved again, and the old folder is kept as "
                                                     "unreadable-step-* until you remove it");
    int n = snprintf(aside, sizeof aside, "%s/%s-%s%s", s->dir, stays ? "unreadable" : ".trash", s->name, nonce);
    if (n < 0 || (size_t)n >= sizeof aside)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", s->dir);
    if (shared_file_rename(final, aside))
        return error_set(err, ST_IO, "%s: cannot move the existing folder out of the way: %s", final,
                         strerror(errno));
    if (!stays) remove_quietly(aside);
    return ST_OK;
}

/* Never onto something that exists. */
static enum status rename_new(const char *from, const char *to, struct error *err)
{
    if (file_rename_new(from, to)) return ST_OK;
    return error_set(err, ST_IO, "%s: cannot rename it to %s: %s", from, to,
                     strerror(errno));
}

/* The old checkpoint is then the temporary folder. Where a file system cannot exchange two names at
 * once, it steps aside under a name that no start removes, so a kill in between loses nothing. */
static enum status exchange(const struct ckpt_save *s, const char *final, struct error *err)
{
    char aside[CKPT_PATH];
    if (renameat2(AT_FDCWD, s->temp, AT_FDCWD, final, RENAME_EXCHANGE) == 0) return ST_OK;
    if (errno != EINVAL && errno != ENOSYS) return file_error(ST_IO, err, "cannot replace it", final);
    int n = snprintf(aside, sizeof aside, "%s/" CKPT_ASIDE "%s", s->dir, s->name);
    if (n < 0 || (size_t)n >= sizeof aside)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", s->dir);
    remove_quietly(aside);
    TRY(rename_new(final, aside, err));
    TRY(rename_new(s->temp, final, err));
    return rename_new(aside, s->temp, err);
}

void ckpt_await_exchange(const char *dir, const char *name)
{
    enum { MOST_PAUSES = 50, PAUSE_MS = 10 };
    char final[CKPT_PATH], aside[CKPT_PATH];
    snprintf(final, sizeof final, "%s/%s", dir, name);
    snprintf(aside, sizeof aside, "%s/" CKPT_ASIDE "%s", dir, name);
    for (int n = 0; n < MOST_PAUSES && file_exists(aside) && !file_exists(final); n++) poll(NULL, 0, PAUSE_MS);
}

/* Removes the checkpoint that was replaced. NFS keeps a file that a reader on this host has open under a name
 * .nfs..., and removes it when that reader ends. */
static enum status remove_replaced(const char *folder, struct error *err)
{
    const char **names;
    size_t n;
    const enum status st = file_remove_tree(folder, err);
    if (st == ST_OK || file_list(folder, &names, &n, NULL) != ST_OK) return st;
    while (n && !strncmp(names[n - 1], ".nfs", strlen(".nfs"))) n--;
    mem_free(names);
    return n ? st : ST_OK;
}

/* Only a hint for people: no reader trusts it, so a failure does not matter. */
static void write_hint(const struct ckpt_save *s)
{
    char path[CKPT_PATH], line[64];
    if (manifest_path(s->dir, "LATEST", path, sizeof path, NULL) != ST_OK) return;
    int n = snprintf(line, sizeof line, "%s\n", s->name);
    enum status st = file_write_atomic(path, line, (size_t)n, NULL);
    (void)st;
}

static enum status publish(struct ckpt_save *s, const char *final,
                           const struct manifest *m, bool (*still_ours)(void *),
                           void *arg, struct error *err)
{
    char path[CKPT_PATH], *text;
    size_t bytes;
    bool done = false;
    TRY(manifest_path(s->temp, MANIFEST_NAME, path, sizeof path, err));
    TRY(manifest_print(m, &text, &bytes, err));
    enum status st = file_write_atomic(path, text, bytes, err);
    mem_free(text);
    TRY(st);
    if (still_ours && !still_ours(arg))
        return error_set(
            err, ST_BUSY,
            "%s: the checkpoint was not committed, because another job has taken over the run "
            "directory, or it was deleted", final);
    if (s->replaces && presence_may_exist(final)) {
        TRY(exchange(s, final, err));
        TRY(file_fsync(s->dir, err));
        return remove_replaced(s->temp, err);
    }
    if (file_exists(final)) TRY(settle_existing(s, final, &done, err));
    if (!done) TRY(rename_new(s->temp, final, err));
    TRY(file_fsync(s->dir, err));
    if (done) remove_quietly(s->temp);
    return ST_OK;
}

enum status ckpt_commit(struct ckpt_save *s, const struct ckpt_meta *meta,
                        const struct ckpt_table *tables, size_t n_tables,
                        const struct ckpt_file_info *files, size_t n_files,
                        bool (*still_ours)(void *), void *arg, char **path,
                        struct error *err)
{
    char final[CKPT_PATH];
    if (n_files < 3 || meta->step != s->step)
        return error_set(err, ST_INTERNAL,
                         "checkpoint: cannot commit: too few files or the wrong step (got %zu "
                         "files for step %" PRIu64 "; the save began at step %" PRIu64 ")",
                         n_files, meta->step, s->step);
    TRY(manifest_path(s->dir, s->name, final, sizeof final, err));
    char *result = mem_strdup(final);
    if (!result) return mem_error(err, final, strlen(final));
    struct manifest m = {
        .meta = *meta, .n_tables = n_tables, .n_files = n_files + s->n_attached, .n_sparse = n_files - 2};
    enum status st = arena_create(&m.arena, err);
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    if (st == ST_OK) st = fill_manifest(s, &m, tables, files, err);
    cpu_account_mark(before);
    if (st == ST_OK) st = publish(s, final, &m, still_ours, arg, err);
    manifest_close(&m);
    if (st != ST_OK) {
        mem_free(result);
        return st;
    }
    if (!s->replaces) write_hint(s);
    save_free(s);
    *path = result;
    return ST_OK;
}
