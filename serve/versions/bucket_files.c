#include "serve/versions/bucket_files.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/base/os/file_lock.h"
#include "common/base/os/shared_file.h"
#include "serve/infer/loaded.h"

/* The file beside a downloaded model file that identifies the object from which it was copied. */
#define STAMP_FILE ".source"

static void replace_text(char *text, size_t size, const char *from, const char *to)
{
    char rest[sizeof(struct error)];
    size_t at = 0;
    for (const char *found; at < size && (found = strstr(text + at, from)); at += strlen(to)) {
        at = (size_t)(found - text);
        snprintf(rest, sizeof rest, "%s", found + strlen(from));
        if (snprintf(text + at, size - at, "%s%s", to, rest) >= (int)(size - at)) return;
    }
}

enum status bucket_name_original(struct error *err, enum status st, const char *copy, const char *original)
{
    if (st == ST_OK || !err || !*copy) return st;
    replace_text(err->text, sizeof err->text, copy, original);
    replace_text(err->hint, sizeof err->hint, copy, original);
    return st;
}

/* ---- downloading ---- */

static uint64_t hash_address(const char *address, uint64_t seed)
{
    return hash_bytes(address, strlen(address), seed);
}

static enum status stamp_object(const char *address, uint64_t *out, struct error *err)
{
    struct bucket_version object = {.file = address};
    TRY(remote_stat(address, &object.info, err));
    *out = bucket_version_stamp(&object);
    return ST_OK;
}

/* Downloads one file and verifies its checksums. Many versions may share one large file, so a damaged one is not
 * downloaded for each of them. It gets a second try, since the first download may have been at fault, and further
 * ones only after the object has changed. */
static enum status download(struct bucket_files *f, const char *address, const char *id, const char *temp,
                            struct error *err)
{
    uint64_t stamp = 0;
    bool is_suspect = key_set_find(&f->damaged, hash_address(address, 0)) != SET_NONE;
    if (is_suspect) TRY(stamp_object(address, &stamp, err));
    if (is_suspect && key_set_find(&f->damaged, stamp) != SET_NONE)
        return error_set(err, ST_DATA, "%s: this object is damaged", address);
    TRY(remote_download(address, temp, err));
    enum status st = version_folder_check(temp, id, err);
    if (st == ST_DATA) key_set_add(&f->damaged, is_suspect ? stamp : hash_address(address, 0));
    return st == ST_OK ? file_fsync(temp, err) : bucket_name_original(err, st, temp, address);
}

static enum status fetch_part(struct bucket_files *f, const char *folder, const char *id, struct error *err)
{
    char name[64], address[PATH_MAX], temp[PATH_MAX];
    if (version_folder_has_part(&f->folder, id)) return ST_OK;
    snprintf(name, sizeof name, PARTS_FOLDER "/%s" PARTS_SUFFIX, id);
    TRY(bucket_join(address, folder, name, err));
    TRY(download(f, address, id, version_folder_temp(&f->folder, temp), err));
    return version_folder_add_part(&f->folder, temp, id, err);
}

/* Fetches the parts that a model file names. If the file is a delta, *base gets the version that it is based on. */
static enum status fetch_parts(struct bucket_files *f, const char *model, const char *folder, uint64_t *base,
                               struct error *err)
{
    char parts[PATH_MAX];
    struct bundle *b;
    struct part_ids ids;
    TRY(bundle_open(model, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, err));
    *base = version_folder_base(b);
    enum status st = version_parts_list(b, &ids, err);
    if (st == ST_OK) st = file_mkdirs(version_folder_parts(&f->folder, parts), err);
    /* The oldest shared file (part) is fetched first. Later versions most likely use it too, so the work is not
     * wasted if the store drops this version during the download. */
    for (size_t i = ids.n; st == ST_OK && i-- > 0;) st = fetch_part(f, folder, ids.v[i], err);
    bundle_close(b);
    return st;
}

static void stamp_path(const struct bucket_files *f, uint64_t version, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%" PRIu64 "/" STAMP_FILE, f->folder.dir, version);
}

static bool has_version(const struct bucket_files *f, const struct bucket_version *v)
{
    char path[PATH_MAX], *text;
    size_t n;
    const uint64_t stamp = bucket_version_stamp(v);
    stamp_path(f, v->number, path);
    if (file_read_all(path, &text, &n, sizeof stamp, NULL) != ST_OK) return false;
    bool same = n == sizeof stamp && !memcmp(text, &stamp, n);
    mem_free(text);
    return same && file_exists(version_folder_bundle(&f->folder, v->number, path));
}

enum status bucket_files_note_source(const struct bucket_files *f, const struct bucket_version *v, struct error *err)
{
    char path[PATH_MAX];
    const uint64_t stamp = bucket_version_stamp(v);
    stamp_path(f, v->number, path);
    return file_write_atomic(path, &stamp, sizeof stamp, err);
}

/* Makes a downloaded model file, in the folder `temp`, the local version with v's number. If that version exists
 * already, because its object was replaced in the store, only the model file is swapped, so readers never see the
 * version vanish. The file gets the object's modification time, from which a job infers which rows the version may
 * have learnt. */
static enum status commit(const struct bucket_files *f, const struct bucket_version *v, const char *temp,
                          const char *model, struct error *err)
{
    char path[PATH_MAX];
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = v->info.modified}};
    if (utimensat(AT_FDCWD, model, times, 0) != 0) return file_error(ST_IO, err, "cannot set its time", model);
    if (!file_exists(version_folder_version(&f->folder, v->number, path)))
        TRY(version_folder_commit(&f->folder, temp, v->number, err));
    else if (shared_file_rename(model, version_folder_bundle(&f->folder, v->number, path)) != 0)
        return file_error(ST_IO, err, "cannot create it", path);
    return bucket_files_note_source(f, v, err);
}

/* The position of a version that is being fetched within a chain of deltas, each of which builds on a base version. */
struct chain {
    size_t above;   /* the number of deltas that build on this version */
    uint64_t limit; /* if this version is a delta, its base must have a number below this */
};

static enum status fetch_version(struct bucket_files *f, const struct bucket_version *v, struct chain chain,
                                 struct error *err);

// NOLINTNEXTLINE(misc-no-recursion): at most LOADED_MOST_BASES deep
static enum status fetch_base(struct bucket_files *f, const struct bucket_version *delta, uint64_t number,
                              struct chain chain, struct error *err)
{
    char name[64], file[PATH_MAX];
    struct bucket_version base = {.number = number, .file = file, .folder = delta->folder};
    if (chain.above++ == LOADED_MOST_BASES)
        return error_set(err, ST_DATA, "%s: the chain of deltas is longer than %d", delta->file, LOADED_MOST_BASES);
    if (number >= chain.limit)
        return error_set(err, ST_DATA,
                         "%s: a delta needs a higher version number than its base, "
                         "which is version %" PRIu64,
                         delta->file, number);
    snprintf(name, sizeof name, "%" PRIu64 "/" BUNDLE_FILE, number);
    TRY(bucket_join(file, delta->folder, name, err));
    TRY(remote_stat(file, &base.info, err));
    return fetch_version(f, &base, chain, err);
}

// NOLINTNEXTLINE(misc-no-recursion)
static enum status fetch_version(struct bucket_files *f, const struct bucket_version *v, struct chain chain,
                                 struct error *err)
{
    char temp[PATH_MAX], model[PATH_MAX];
    uint64_t base = 0;
    bool is_here = has_version(f, v);
    version_folder_bundle(&f->folder, v->number, model);
    if (!is_here) {
        TRY(file_mkdirs(version_folder_temp(&f->folder, temp), err));
        TRY(bucket_join(model, temp, BUNDLE_FILE, err));
        TRY(download(f, v->file, NULL, model, err));
    }
    enum status st = fetch_parts(f, model, v->folder, &base, err);
    TRY(bucket_name_original(err, st, model, v->file));
    if (base) TRY(fetch_base(f, v, base, chain, err));
    return is_here ? ST_OK : commit(f, v, temp, model, err);
}

enum status bucket_files_fetch(struct bucket_files *f, const struct bucket_version *v, bool is_alone, struct error *err)
{
    if (v->is_onnx) {
        error_set(err, ST_DATA, "%s: this is an ONNX file, not a bundle", v->file);
        return error_hint(err, ST_DATA, "export it without --to");
    }
    const struct chain top = {.limit = is_alone ? v->number : UINT64_MAX};
    enum status st = fetch_version(f, v, top, err);
    enum status removed = version_folder_sweep(&f->folder, st == ST_OK ? err : NULL);
    return st == ST_OK ? removed : st;
}

/* ---- the whole ---- */

static enum status take_lock(struct bucket_files *f, struct error *err)
{
    char mark[PATH_MAX];
    snprintf(mark, sizeof mark, "%s/" BUCKET_FILES_MARK, f->folder.dir);
    if (f->lock >= 0) close(f->lock);
    f->lock = open(mark, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0666);
    if (f->lock < 0) return file_error(ST_CANTCREATE, err, "cannot create it", mark);
    if (file_lock(f->lock, FILE_LOCK_EXCLUSIVE) != FILE_LOCK_HELD) return ST_OK;
    close(f->lock);
    f->lock = -1;
    error_set(err, ST_BUSY, "%s: another process fetches versions into it", f->folder.dir);
    return error_hint(err, ST_BUSY,
                      "stop that process; if its host is down, remove " BUCKET_FILES_MARK " from the folder");
}

enum status bucket_files_restore(struct bucket_files *f, struct error *err)
{
    struct stat mark;
    if (f->lock >= 0 && fstat(f->lock, &mark) == 0 && mark.st_nlink) return ST_OK;
    if (!file_exists(f->folder.dir)) {
        TRY(file_mkdirs(f->folder.dir, err));
        if (chmod(f->folder.dir, f->mode) != 0)
            return file_error(ST_IO, err, "cannot set its permissions", f->folder.dir);
    }
    return take_lock(f, err);
}

enum status bucket_files_open(struct bucket_files *f, const char *dir, struct error *err)
{
    struct stat folder;
    *f = (struct bucket_files){.lock = -1};
    TRY(version_folder_init(&f->folder, dir, "fetch", err));
    TRY(file_mkdirs(dir, err));
    if (stat(dir, &folder) != 0) return file_error(ST_IO, err, "cannot open it", dir);
    f->mode = folder.st_mode & ALLPERMS;
    TRY(take_lock(f, err));
    TRY(version_folder_sweep(&f->folder, err));
    /* Removes files that were damaged on the local disk. Only missing files are downloaded, so a damaged one would
     * otherwise stay for ever. */
    return version_folder_remove_damaged(&f->folder, err);
}

void bucket_files_close(struct bucket_files *f)
{
    if (f->lock >= 0) close(f->lock);
    f->lock = -1;
    key_set_close(&f->damaged);
}
