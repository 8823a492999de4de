#include "common/store/ckpt/ckpt_attach.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/os/file.h"
#include "common/base/os/file_sum.h"
#include "common/base/os/full_io.h"
#include "common/base/os/shared_file.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/ckpt/ckpt_spares.h"
#include "common/store/ckpt/ckpt_team.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/ckpt/verified_files.h"

#define SUFFIX ".bin"
enum { ID_DIGITS = 16, COPIED_BYTES = 1 << 16, HASHED_BYTES = 1 << 20, NAME_BYTES = 64 };

const char *ckpt_attachment_word(enum attachment_kind kind)
{
    return kind == ATTACHED_SCORES ? "scores" : "counters";
}

enum attachment_kind ckpt_attachment_of(const char *name, uint64_t *id)
{
    for (enum attachment_kind kind = 0; kind < ATTACHED_NOTHING; kind++) {
        const size_t n = strlen(ckpt_attachment_word(kind));
        if (strncmp(name, ckpt_attachment_word(kind), n) != 0 || name[n] != '-') continue;
        const char *digits = name + n + 1;
        *id = strtoull(digits, NULL, 16);
        if (strspn(digits, "0123456789abcdef") == ID_DIGITS && !strcmp(digits + ID_DIGITS, SUFFIX)) return kind;
    }
    return ATTACHED_NOTHING;
}

static const char *name_of(const struct ckpt_attachment *a, char out[NAME_BYTES])
{
    snprintf(out, NAME_BYTES, "%s-%016" PRIx64 SUFFIX, ckpt_attachment_word(a->kind), a->id);
    return out;
}

static bool has_size(const char *path, uint64_t bytes)
{
    struct stat file;
    return !shared_file_stat(path, &file) && (uint64_t)file.st_size == bytes;
}

bool ckpt_attachments_are_large(const struct ckpt_attachment *v, size_t n)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < n; i++) bytes += v[i].bytes;
    return bytes >= CKPT_LINKED_BYTES;
}

/* ---- copying ---- */

/* With copy_file_range(), a file server copies without sending the bytes. Not all file systems have it. */
enum status ckpt_copy_file(int from, uint64_t bytes, int to, const char *to_path, struct error *err)
{
    char piece[COPIED_BYTES];
    off_t done = 0;
    while ((uint64_t)done < bytes)
        if (copy_file_range(from, &done, to, NULL, bytes - (uint64_t)done, 0) <= 0) break;
    for (uint64_t at = (uint64_t)done; at < bytes; at += sizeof piece) {
        const size_t n = smaller(sizeof piece, bytes - at);
        errno = ENODATA;
        if (full_read(from, piece, n, at) != (ssize_t)n)
            return file_error(ST_IO, err, "cannot read the file of which it is a copy", to_path);
        TRY(file_write_all(to, to_path, piece, n, err));
    }
    return ST_OK;
}

struct copying {
    const struct ckpt_attachment *file;
    const char *path;        /* the path of the copy */
    const atomic_bool *stop; /* ends the copying once it is set; or NULL */
};

/* Copies a file, and verifies the bytes on their way, so that a sound copy is not read back. */
static enum status copy_pieces(const struct copying *c, int from, int to, char *piece, struct error *err)
{
    struct file_sum sum = {0};
    char hash[SHA256_HEX];
    for (uint64_t at = 0; at < c->file->bytes; at += HASHED_BYTES) {
        const size_t n = smaller(HASHED_BYTES, c->file->bytes - at);
        if (c->stop && atomic_load(c->stop)) return error_set(err, ST_STOPPED, "%s: the copying was stopped", c->path);
        errno = ENODATA;
        if (full_read(from, piece, n, at) != (ssize_t)n)
            return file_error(ST_IO, err, "cannot read the file of which it is a copy", c->path);
        file_sum_add(&sum, piece, n);
        TRY(file_write_all(to, c->path, piece, n, err));
    }
    if (file_sum_value(&sum) == c->file->id) return ST_OK;
    TRY(file_sha256(c->path, hash, err));
    if (!strcmp(hash, c->file->sha256)) return ST_OK;
    error_set(err, ST_IO, "%s: the %s were damaged while the job ran", c->path,
              c->file->kind == ATTACHED_SCORES ? "source's scores" : "states of counters");
    return error_hint(err, ST_IO, "run the same command again");
}

static enum status copy_from(const struct copying *c, int from, struct error *err)
{
    const int to = shared_file_create(c->path, O_WRONLY | O_TRUNC | O_CLOEXEC, 0666);
    if (to < 0) return file_error(ST_IO, err, "cannot create it", c->path);
    char *piece = mem_alloc(HASHED_BYTES);
    enum status st = piece ? copy_pieces(c, from, to, piece, err) : mem_error(err, c->path, HASHED_BYTES);
    mem_free(piece);
    if (close(to) && st == ST_OK) return file_error(ST_IO, err, "cannot close it", c->path);
    return st;
}

/* Copies a file of counters' states from its open descriptor. If that fails, it takes an earlier checkpoint's copy,
 * since the file may have been damaged or lost since the job began. */
static enum status copy(const struct copying *c, char earlier[2][CKPT_PATH], struct error *err)
{
    enum status st = copy_from(c, c->file->fd, err);
    for (size_t i = 0; st != ST_OK && st != ST_STOPPED && i < 2; i++) {
        const int fd = open(earlier[i], O_RDONLY | O_CLOEXEC);
        if (fd < 0) continue;
        st = copy_from(c, fd, err);
        close(fd);
    }
    return st;
}

/* ---- linking ---- */

static bool looks_whole(const char *dir, const char *checkpoint)
{
    char folder[CKPT_PATH];
    struct manifest m;
    if (manifest_path(dir, checkpoint, folder, sizeof folder, NULL) != ST_OK ||
        manifest_read_without_tensors(folder, &m, NULL) != ST_OK)
        return false;
    const bool is_whole = ckpt_looks_whole(folder, &m);
    manifest_close(&m);
    return is_whole;
}

/* Gives the paths of the file `name` in the newest checkpoint, paths[0], and in the one before it, paths[1].
 * `unfinished` is the step of a checkpoint that is still being saved, which then counts as the newest, or
 * CKPT_NO_STEP. paths[1] is empty if the search for the two passes a damaged checkpoint. */
static enum status find_earlier(const char *dir, uint64_t unfinished, const char *name, char paths[2][CKPT_PATH],
                                struct error *err)
{
    const char **names;
    size_t n, n_found = 0;
    uint64_t step;
    bool has_damage = false;
    paths[0][0] = paths[1][0] = '\0';
    TRY(file_list(dir, &names, &n, err));
    if (unfinished != CKPT_NO_STEP)
        snprintf(paths[n_found++], CKPT_PATH, "%s/step-%012" PRIu64 "/%s", dir, unfinished, name);
    while (n_found < 2 && n--) {
        if (!ckpt_parse_name(names[n], &step) || step == unfinished) continue;
        if (looks_whole(dir, names[n]))
            snprintf(paths[n_found++], CKPT_PATH, "%s/%s/%s", dir, names[n], name);
        else
            has_damage = true;
    }
    if (has_damage) paths[1][0] = '\0';
    mem_free((void *)names);
    return ST_OK;
}

/* Whether a checkpoint's file is no newer than its manifest. One that was modified afterwards is not trusted. */
static bool is_untouched(const char *path)
{
    char manifest[CKPT_PATH];
    struct stat file, listed;
    const char *slash = strrchr(path, '/');
    if (!slash) return false;
    snprintf(manifest, sizeof manifest, "%.*s/" MANIFEST_NAME, (int)(slash - path), path);
    if (stat(path, &file) || stat(manifest, &listed)) return false;
    if (file.st_mtime != listed.st_mtime) return file.st_mtime < listed.st_mtime;
    return file.st_mtim.tv_nsec <= listed.st_mtim.tv_nsec;
}

static bool try_link(const struct ckpt_attachment *a, char earlier[2][CKPT_PATH], const char *path)
{
    char open_file[32];
    snprintf(open_file, sizeof open_file, "/proc/self/fd/%d", a->fd);
    /* Chooses the file to hard-link. A run's first checkpoint links the file that the job has open. Later
     * checkpoints do not, since that file has not been verified since the job began. They link the file of the
     * checkpoint before the previous one, so that two consecutive checkpoints never share a file. */
    const char *source = !*earlier[0] ? open_file : is_untouched(earlier[1]) ? earlier[1] : "";
    return !file_is_same(source, earlier[0]) && !linkat(AT_FDCWD, source, AT_FDCWD, path, AT_SYMLINK_FOLLOW);
}

/* ---- spares ---- */

/* A copy is needed in advance only if the file cannot be hard-linked, which only an attempt can tell. The trial link
 * is removed again, because the checkpoint decides later which file to link. */
bool ckpt_spare_is_needed(const struct ckpt_spares *s, const struct ckpt_attachment *a)
{
    char name[NAME_BYTES], earlier[2][CKPT_PATH], trial[CKPT_PATH];
    if (find_earlier(s->dir, s->unfinished, name_of(a, name), earlier, NULL) != ST_OK ||
        manifest_path(s->folder, "trial", trial, sizeof trial, NULL) != ST_OK)
        return false;
    if (!try_link(a, earlier, trial)) return true;
    unlink(trial);
    return false;
}

enum status ckpt_spare_make(const struct ckpt_spares *s, const struct ckpt_attachment *a, const atomic_bool *stop,
                            struct error *err)
{
    char name[NAME_BYTES], earlier[2][CKPT_PATH], path[CKPT_PATH], part[CKPT_PATH + 8];
    TRY(find_earlier(s->dir, s->unfinished, name_of(a, name), earlier, err));
    TRY(manifest_path(s->folder, name, path, sizeof path, err));
    snprintf(part, sizeof part, "%s.part", path);
    enum status st = copy(&(struct copying){a, part, stop}, earlier, err);
    if (st == ST_OK) st = file_fsync(part, err);
    if (st == ST_OK && shared_file_rename(part, path)) st = file_error(ST_IO, err, "cannot rename it", part);
    if (st != ST_OK) unlink(part);
    return st;
}

void ckpt_spares_take(struct ckpt_save *save, const char *folder, const struct ckpt_attachment *v, size_t n)
{
    for (const struct ckpt_attachment *a = v; a < v + n; a++) {
        char name[NAME_BYTES], from[CKPT_PATH], to[CKPT_PATH];
        if (manifest_path(folder, name_of(a, name), from, sizeof from, NULL) == ST_OK &&
            manifest_path(save->temp, name, to, sizeof to, NULL) == ST_OK && has_size(from, a->bytes))
            shared_file_rename(from, to);
    }
}

/* ---- attaching ---- */

struct attaching {
    struct ckpt_save *save;
    const struct ckpt_attachment *v;
    bool are_large;
};

static enum status attach(void *attaching, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct attaching *all = attaching;
    const struct ckpt_attachment *a = &all->v[i];
    const struct ckpt_save *s = all->save;
    struct ckpt_file_info *info = &s->attached[s->n_attached + i];
    char name[NAME_BYTES], path[CKPT_PATH], earlier[2][CKPT_PATH];
    *info = (struct ckpt_file_info){.bytes = a->bytes};
    snprintf(info->name, sizeof info->name, "%s", name_of(a, name));
    memcpy(info->sha256, a->sha256, sizeof info->sha256);
    TRY(manifest_path(s->temp, name, path, sizeof path, err));
    if (all->are_large && has_size(path, a->bytes)) return ST_OK; /* a copy made in advance is already in place */
    TRY(find_earlier(s->dir, CKPT_NO_STEP, name, earlier, err));
    if (!all->are_large || !try_link(a, earlier, path)) TRY(copy(&(struct copying){a, path, NULL}, earlier, err));
    return file_fsync(path, err);
}

static enum status attach_all(struct ckpt_save *s, const struct ckpt_attachment *v, size_t n, bool are_large,
                              struct error *err)
{
    if (!n) return ST_OK;
    TRY(ARRAY_NEED(s->attached, s->max_attached, s->n_attached + n, "file list", err));
    TRY(parallel_on(LEND_THREADS(are_large ? parallel_threads(0, n) : 1), n, attach,
                    &(struct attaching){s, v, are_large}, err));
    s->n_attached += n;
    return ST_OK;
}

enum status ckpt_attach(struct ckpt_save *s, const struct ckpt_attachment *v, size_t n, struct error *err)
{
    return attach_all(s, v, n, ckpt_attachments_are_large(v, n), err);
}

/* ---- verifying ---- */

static enum status check_attached(void *ckpt, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct manifest *m = ckpt_manifest(ckpt);
    struct manifest_file *f = &m->files[m->n_files - 1 - i];
    return manifest_is_scores(f) ? ST_OK : manifest_check_file(ckpt_path(ckpt), f, true, err);
}

enum status ckpt_check_attached(struct ckpt *c, struct error *err)
{
    struct manifest *m = ckpt_manifest(c);
    const size_t n = m->n_files - m->n_sparse - 2;
    ckpt_team_verify(ckpt_path(c), m, m->n_files - n);
    return n ? parallel_for(0, n, check_attached, c, err) : ST_OK;
}

enum status ckpt_hash_attached(const struct ckpt_attachment *a, const char *name, char out[SHA256_HEX],
                               struct error *err)
{
    struct stat before;
    uint64_t sum = 0;
    if (fstat(a->fd, &before)) return file_error(ST_IO, err, "cannot read it", name);
    memcpy(out, a->sha256, SHA256_HEX);
    if (verified_files_has(&before, out)) return ST_OK;
    if (*out) TRY(file_sum_read(a->fd, name, &sum, err));
    if (!*out || sum != a->id) TRY(open_file_sha256(a->fd, name, out, err));
    verified_files_add(&before, out);
    return ST_OK;
}

bool ckpt_find_sound_copy(const char *damaged, const char *sha256, char out[PATH_MAX])
{
    char dir[PATH_MAX], hash[SHA256_HEX];
    const char *slash = strrchr(damaged, '/'), **names;
    size_t n;
    uint64_t id, step;
    bool is_found = false;
    if (!slash || ckpt_attachment_of(slash + 1, &id) == ATTACHED_NOTHING) return false;
    const char *checkpoint = memrchr(damaged, '/', (size_t)(slash - damaged));
    snprintf(dir, sizeof dir, "%.*s", checkpoint ? (int)(checkpoint - damaged) : 1, checkpoint ? damaged : ".");
    if (file_list(dir, &names, &n, NULL) != ST_OK) return false;
    while (!is_found && n--)
        is_found = ckpt_parse_name(names[n], &step) &&
                   snprintf(out, PATH_MAX, "%s/%s%s", dir, names[n], slash) < PATH_MAX && !file_is_same(out, damaged) &&
                   file_sha256(out, hash, NULL) == ST_OK && !strcmp(hash, sha256);
    mem_free((void *)names);
    return is_found;
}

static bool has_sound_scores(const char *folder, char out[PATH_MAX])
{
    struct manifest m;
    bool has = false;
    if (manifest_read_without_tensors(folder, &m, NULL) != ST_OK) return false;
    for (struct manifest_file *f = m.files; !has && f < m.files + m.n_files; f++)
        has = manifest_is_scores(f) && manifest_check_file(folder, f, true, NULL) == ST_OK &&
              manifest_path(folder, f->info.name, out, PATH_MAX, NULL) == ST_OK;
    manifest_close(&m);
    return has;
}

bool ckpt_find_scores(const struct ckpt *c, char out[PATH_MAX])
{
    char dir[CKPT_PATH], other[CKPT_PATH];
    const char **names;
    size_t n;
    uint64_t step;
    if (has_sound_scores(ckpt_path(c), out)) return true;
    if (manifest_path(ckpt_path(c), "..", dir, sizeof dir, NULL) != ST_OK || file_list(dir, &names, &n, NULL) != ST_OK)
        return false;
    bool is_found = false;
    while (!is_found && n--)
        is_found = ckpt_parse_name(names[n], &step) &&
                   manifest_path(dir, names[n], other, sizeof other, NULL) == ST_OK && has_sound_scores(other, out);
    mem_free((void *)names);
    return is_found;
}

static enum status attach_stored(struct ckpt_save *s, struct ckpt *c, bool has_counters, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    uint64_t bytes = 0;
    for (size_t i = m->n_sparse + 2; i < m->n_files; i++) bytes += m->files[i].info.bytes;
    for (struct manifest_file *f = m->files; f < m->files + m->n_files; f++) {
        struct ckpt_attachment a = {.bytes = f->info.bytes};
        char path[CKPT_PATH];
        a.kind = ckpt_attachment_of(f->info.name, &a.id);
        if (a.kind == ATTACHED_NOTHING || (a.kind == ATTACHED_COUNTERS && !has_counters)) continue;
        if (a.kind == ATTACHED_SCORES && manifest_check_file(ckpt_path(c), f, true, NULL) != ST_OK) continue;
        memcpy(a.sha256, f->info.sha256, sizeof a.sha256);
        TRY(manifest_path(ckpt_path(c), f->info.name, path, sizeof path, err));
        a.fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
        if (a.fd < 0) return file_error(ST_NOINPUT, err, "cannot open it", path);
        enum status st = attach_all(s, &a, 1, bytes >= CKPT_LINKED_BYTES, err);
        close(a.fd);
        TRY(st);
    }
    return ST_OK;
}

enum status ckpt_attach_from(struct ckpt_save *s, struct ckpt *c, struct error *err)
{
    TRY(ckpt_check_attached(c, err));
    return attach_stored(s, c, true, err);
}

enum status ckpt_attach_scores_from(struct ckpt_save *s, struct ckpt *c, struct error *err)
{
    return attach_stored(s, c, false, err);
}
