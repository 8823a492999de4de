/* Lists a run's files in an order that keeps the list consistent while the job goes on. The job writes a pass and
 * its side tables, then their record in the journal, then a checkpoint. The scan lists these in reverse, so whatever
 * a listed file refers to exists by the time that it is looked for. The job deletes only what precedes its oldest
 * checkpoint, so nothing needed was deleted if that checkpoint is still the same when the scan ends. */
#include "common/store/mirror/scan.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/presence.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/journal.h"
#include "common/store/run_dir.h"

struct scan {
    const char *run_dir;
    const struct mirror_files *known;
    struct mirror_files *out;
};

static enum status has_changed(const struct scan *s, const char *path, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s/%s: has changed while it was listed", s->run_dir, path);
}

static enum status join(const char *folder, const char *name, char out[PATH_MAX], struct error *err)
{
    return manifest_path(folder, name, out, PATH_MAX, err);
}

/* Lists a folder of the run directory. A missing folder is empty. */
static enum status list(const struct scan *s, const char *folder, const char ***names, size_t *n, struct error *err)
{
    char path[PATH_MAX];
    *names = NULL;
    *n = 0;
    TRY(join(s->run_dir, folder, path, err));
    return presence_list(path, names, n, err);
}

/* ---- files ---- */

/* Returns the hash that an earlier listing found for the file, if its mirror_stamp() is unchanged; otherwise NULL. */
static const char *known_hash(const struct scan *s, const struct mirror_file *f)
{
    const struct mirror_file *known = mirror_files_find(s->known, f->path, f->offset);
    return known && known->stamp == f->stamp ? known->sha256 : NULL;
}

/* Avoids uploading a file of counters' states twice. If `f` is a hard link to a file of another checkpoint that is
 * already in the mirror, returns the name of that file's object there, and otherwise NULL. The mirror's clean-up
 * keeps the object while s->known lists it. Consecutive checkpoints never link the same file, so one damaged object
 * cannot spoil both. */
static const char *object_of_link(const struct scan *s, const struct mirror_file *f)
{
    if (!mirror_file_has_counters(f)) return NULL;
    for (const struct mirror_file *k = s->known->v; k < s->known->v + s->known->n; k++)
        if (k->object && k->stamp == f->stamp && !strcmp(k->sha256, f->sha256)) return k->object;
    return NULL;
}

static enum status add(struct scan *s, struct mirror_file f, struct error *err)
{
    const struct mirror_file *known = mirror_files_find(s->known, f.path, f.offset);
    if (known && !strcmp(known->sha256, f.sha256)) f.object = known->object;
    if (!f.object) f.object = object_of_link(s, &f);
    return mirror_files_add(s->out, f, err);
}

/* Adds a file to the list, with its hash. `sha256` is NULL unless a manifest has it. */
static enum status add_file(struct scan *s, const char *name, const char *sha256, struct error *err)
{
    char path[PATH_MAX], hash[SHA256_HEX];
    struct mirror_file f = {.path = name, .sha256 = sha256};
    TRY(join(s->run_dir, name, path, err));
    f.stamp = mirror_stamp(path, &f.bytes);
    if (!f.stamp) return has_changed(s, name, err);
    if (!f.sha256) f.sha256 = known_hash(s, &f);
    if (!f.sha256) {
        TRY(file_sha256(path, hash, err));
        f.sha256 = hash;
    }
    return add(s, f, err);
}

/* Adds a file, or all files below a folder, to the list. The job renames a folder before it deletes its contents. So
 * if the folder still has its name afterwards, the listing was complete. */
static enum status add_tree(struct scan *s, const char *name, struct error *err)
{
    char path[PATH_MAX], inner[PATH_MAX];
    const char **names;
    size_t n;
    TRY(join(s->run_dir, name, path, err));
    if (!file_is_dir(path)) return add_file(s, name, NULL, err);
    TRY(file_list(path, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        st = join(name, names[i], inner, err);
        if (st == ST_OK) st = add_tree(s, inner, err);
    }
    mem_free(names);
    return st == ST_OK && !file_is_dir(path) ? has_changed(s, name, err) : st;
}

/* Whether a file name is that of a completely written pass, or copy of a side table. Such a name is a number or a
 * hash, with at most one extension. Files with other names are being written or deleted. */
static bool is_finished(const char *name)
{
    const char *rest = name + strspn(name, "0123456789abcdef");
    return rest > name && (!*rest || strrchr(name, '.') == rest);
}

typedef enum status add_entry(struct scan *s, const char *name, struct error *err);

static enum status add_folder(struct scan *s, const char *folder, add_entry *add_one, struct error *err)
{
    char name[PATH_MAX];
    const char **names;
    size_t n;
    TRY(list(s, folder, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        if (!is_finished(names[i])) continue;
        st = join(folder, names[i], name, err);
        if (st == ST_OK) st = add_one(s, name, err);
    }
    mem_free(names);
    return st;
}

/* ---- the journal ---- */

enum status mirror_read_piece(const char *run_dir, const struct mirror_file *piece, void *into, struct error *err)
{
    char path[PATH_MAX];
    TRY(join(run_dir, piece->path, path, err));
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return file_error(ST_NOINPUT, err, "cannot be read", path);
    ssize_t got = full_read(fd, into, piece->bytes, piece->offset);
    enum status st = ST_OK;
    if (got < 0)
        st = file_error(ST_NOINPUT, err, "cannot be read", path);
    else if ((uint64_t)got != piece->bytes)
        st = error_set(err, ST_NOINPUT, "%s: has become shorter", path);
    close(fd);
    return st;
}

/* Adds a piece of the journal to the list. A job only appends to its journal, so a piece's length is enough to tell
 * whether it has changed. */
static enum status add_piece(struct scan *s, struct mirror_file piece, struct error *err)
{
    char hash[SHA256_HEX];
    piece.stamp = piece.bytes + 1;
    piece.sha256 = known_hash(s, &piece);
    if (piece.sha256) return add(s, piece, err);
    char *bytes = mem_alloc(piece.bytes);
    if (!bytes) return mem_error(err, piece.path, piece.bytes);
    enum status st = mirror_read_piece(s->run_dir, &piece, bytes, err);
    if (st == ST_OK) bytes_sha256(bytes, piece.bytes, hash);
    mem_free(bytes);
    piece.sha256 = hash;
    return st == ST_OK ? add(s, piece, err) : st;
}

/* Adds a file of the journal in pieces. The last may end within a record, as the journal of a killed job does. */
static enum status add_pieces(struct scan *s, const char *name, struct error *err)
{
    char path[PATH_MAX];
    uint64_t bytes;
    TRY(join(s->run_dir, name, path, err));
    if (!mirror_stamp(path, &bytes)) return has_changed(s, name, err);
    for (uint64_t at = 0; at < bytes; at += MIRROR_PIECE_BYTES) {
        uint64_t n = bytes - at < MIRROR_PIECE_BYTES ? bytes - at : MIRROR_PIECE_BYTES;
        TRY(add_piece(s, (struct mirror_file){.path = name, .offset = at, .bytes = n}, err));
    }
    return ST_OK;
}

/* ---- checkpoints ---- */

/* Whether the files listed so far include the base of an incremental checkpoint; true for a full one. Checkpoints
 * are listed oldest first, so a base is missing only if it is damaged. */
static bool has_base(const struct scan *s, const struct manifest *m)
{
    if (!m->meta.base) return true;
    for (size_t i = 0; i < s->out->n; i++)
        if (!strcmp(mirror_file_checkpoint(&s->out->v[i]).text, m->meta.base)) return true;
    return false;
}

static enum status add_listed(struct scan *s, const char *folder, const struct manifest *m, struct error *err)
{
    char name[PATH_MAX];
    for (size_t i = 0; i < m->n_files; i++) {
        TRY(join(folder, m->files[i].info.name, name, err));
        TRY(add_file(s, name, m->files[i].info.sha256, err));
    }
    TRY(join(folder, MANIFEST_NAME, name, err));
    return add_file(s, name, NULL, err);
}

/* Handles a checkpoint whose local files were damaged after their upload, by listing the files that the mirror
 * already has of it. The mirror thus keeps its undamaged copy until the job deletes the checkpoint. */
static enum status keep_copy(struct scan *s, const char *step, struct error *err)
{
    const struct mirror_files *known = s->known;
    for (size_t i = 0; i < known->n; i++)
        if (!known->v[i].object && !strcmp(mirror_file_checkpoint(&known->v[i]).text, step)) return ST_OK;
    for (size_t i = 0; i < known->n; i++)
        if (!strcmp(mirror_file_checkpoint(&known->v[i]).text, step)) TRY(mirror_files_add(s->out, known->v[i], err));
    return ST_OK;
}

/* Adds the files of a checkpoint to the list. `mtps forget` may meanwhile replace the checkpoint by another of the
 * same name, so the manifest's mirror_stamp() is checked for a change. */
static enum status add_checkpoint(struct scan *s, const char *step, struct error *err)
{
    char name[PATH_MAX], folder[PATH_MAX], path[PATH_MAX];
    struct manifest m;
    uint64_t bytes;
    TRY(join(RUN_CHECKPOINTS, step, name, err));
    TRY(join(s->run_dir, name, folder, err));
    TRY(join(folder, MANIFEST_NAME, path, err));
    uint64_t before = mirror_stamp(path, &bytes);
    enum status st = manifest_read_without_tensors(folder, &m, err);
    if (st == ST_OK) {
        if (has_base(s, &m)) st = ckpt_looks_whole(folder, &m) ? add_listed(s, name, &m, err) : keep_copy(s, step, err);
        manifest_close(&m);
    } else if (st != ST_NOMEM) {
        st = presence_may_be_dir(folder) ? keep_copy(s, step, err) : ST_OK;
    }
    TRY(st);
    return mirror_stamp(path, &bytes) == before ? ST_OK : has_changed(s, name, err);
}

static enum status add_checkpoints(struct scan *s, struct error *err)
{
    const char **names;
    size_t n;
    uint64_t step;
    TRY(list(s, RUN_CHECKPOINTS, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        if (ckpt_parse_name(names[i], &step)) st = add_checkpoint(s, names[i], err);
        if (!strcmp(names[i], RUN_BEST_NAME)) st = add_file(s, RUN_BEST, NULL, err);
    }
    mem_free(names);
    return st;
}

static enum status find_oldest(const struct scan *s, struct checkpoint_name *out, struct error *err)
{
    const char **names;
    size_t n;
    uint64_t step;
    *out = (struct checkpoint_name){""};
    TRY(list(s, RUN_CHECKPOINTS, &names, &n, err));
    while (n--)
        if (ckpt_parse_name(names[n], &step)) snprintf(out->text, sizeof out->text, "%s", names[n]);
    mem_free(names);
    return ST_OK;
}

enum status mirror_scan(const char *run_dir, const struct mirror_files *known, struct mirror_files *out,
                        struct error *err)
{
    struct scan s = {run_dir, known, out};
    struct checkpoint_name before, after;
    TRY(find_oldest(&s, &before, err));
    TRY(add_checkpoints(&s, err));
    TRY(add_folder(&s, RUN_JOURNAL, add_pieces, err));
    for (const char *const *folder = MIRROR_FOLDERS; *folder; folder++) {
        bool is_done = !strcmp(*folder, RUN_CHECKPOINTS) || !strcmp(*folder, RUN_JOURNAL);
        if (!is_done) TRY(add_folder(&s, *folder, add_tree, err));
    }
    TRY(find_oldest(&s, &after, err));
    mirror_files_sort(out);
    return strcmp(before.text, after.text) ? has_changed(&s, RUN_CHECKPOINTS, err) : ST_OK;
}
