/* Verifies the files of a chain of incremental checkpoints. It follows the chain through the manifests alone,
 * because opening a checkpoint would hash its dense and state files. Each checkpoint builds on one of a lower step,
 * so there is no cycle. */
#include "common/store/ckpt/ckpt_recheck.h"

#include <stdio.h>
#include <string.h>

#include "common/base/os/recheck.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/ckpt/indexed_file.h"

/* Changes the path of an incremental checkpoint to that of the checkpoint that it builds on, in the same folder.
 * False if there is none. */
static bool go_to_base(char path[CKPT_PATH], const struct manifest *m)
{
    char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    uint64_t step;
    if (!m->meta.base || !ckpt_parse_name(name, &step) || step != m->meta.step) return false;
    snprintf(name, CKPT_PATH - (size_t)(name - path), "%s", m->meta.base);
    return true;
}

static uint64_t stamp_of(const char *folder, const char *name)
{
    char path[CKPT_PATH];
    return manifest_path(folder, name, path, sizeof path, NULL) == ST_OK ? recheck_stamp(path) : 0;
}

/* Returns a hash of a file's inode, size and modification time, to detect changes. It leaves out the ctime, which
 * also changes whenever a later checkpoint hard-links the file. */
static uint64_t stamp_of_linked(const char *folder, const char *name)
{
    char path[CKPT_PATH];
    struct stat s;
    if (manifest_path(folder, name, path, sizeof path, NULL) != ST_OK || shared_file_stat(path, &s)) return 0;
    const int64_t facts[] = {(int64_t)s.st_ino, s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec};
    return hash_bytes(facts, sizeof facts, 0) | 1;
}

uint64_t ckpt_stamp(const char *path, bool with_bases)
{
    char link[CKPT_PATH];
    struct manifest m;
    uint64_t sum = 0;
    snprintf(link, sizeof link, "%s", path);
    for (bool more = true; more && manifest_read_without_tensors(link, &m, NULL) == ST_OK;) {
        sum += stamp_of(link, MANIFEST_NAME) + stamp_of(link, CKPT_SKIPPED);
        for (const struct manifest_file *f = m.files; f < m.files + m.n_files; f++)
            sum += f->role == ROLE_ATTACHED ? stamp_of_linked(link, f->info.name) : stamp_of(link, f->info.name);
        more = with_bases && go_to_base(link, &m);
        manifest_close(&m);
    }
    return sum;
}

static enum status check_file(const char *folder, struct manifest_file *f, enum recheck_depth depth, struct error *err)
{
    char path[CKPT_PATH];
    TRY(manifest_path(folder, f->info.name, path, sizeof path, err));
    TRY(manifest_check_file(folder, f, depth == RECHECK_UNVERIFIED, err));
    if (depth == RECHECK_ALL) return manifest_check_contents(path, f, err);
    if (depth == RECHECK_BETWEEN_ROWS && f->indexed) return indexed_file_check_between_rows(path, f->info.sha256, err);
    return ST_OK;
}

static enum status check_files(const char *folder, const struct manifest *m, struct ckpt_recheck how, struct error *err)
{
    for (size_t i = 0; i < m->n_files; i++) {
        if (how.stop && atomic_load(how.stop)) return error_set(err, ST_STOPPED, "%s: the check was stopped", folder);
        struct manifest_file *f = &m->files[i];
        TRY(how.skips_counters && f->role == ROLE_ATTACHED ? manifest_check_file(folder, f, false, err)
                                                           : check_file(folder, f, how.depth, err));
    }
    if (!stamp_of(folder, CKPT_SKIPPED)) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: an earlier check has found it damaged", folder);
}

static void mark_damaged(const char *folder)
{
    char mark[CKPT_PATH];
    if (manifest_path(folder, CKPT_SKIPPED, mark, sizeof mark, NULL) != ST_OK) return;
    enum status ignored = file_write_atomic(mark, "", 0, NULL);
    (void)ignored; /* without the mark of damage, readers still find the damage themselves */
}

enum status ckpt_recheck(const char *path, struct ckpt_recheck how, struct error *err)
{
    char link[CKPT_PATH];
    enum status st = ST_OK;
    snprintf(link, sizeof link, "%s", path);
    for (bool more = true; more && st == ST_OK;) {
        struct manifest m;
        const uint64_t before = stamp_of(link, MANIFEST_NAME);
        TRY(manifest_read_without_tensors(link, &m, err));
        st = check_files(link, &m, how, err);
        /* Another thread may have deleted the checkpoint meanwhile, or replaced it for `mtps forget`. That is no
         * damage. */
        const bool is_same = stamp_of(link, MANIFEST_NAME) == before;
        if (is_same && (st == ST_NOINPUT || st == ST_IO)) mark_damaged(link);
        more = how.with_bases && go_to_base(link, &m);
        manifest_close(&m);
    }
    return st;
}
