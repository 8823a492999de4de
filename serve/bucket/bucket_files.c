#include "serve/bucket/bucket_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/base/os/file_lock.h"
#include "serve/infer/loaded.h"

#define TEMP_FOLDER ".tmp-fetch"
#define STAMP_FILE                                                                       \
    ".source" /* beside a model file: the stamp of the object that it copies */

enum { MAX_SUFFIX = 128 /* bytes that a path inside adds to the folder's */ };

/* ---- paths ---- */

/* The folder's own path is short enough for every name that is given here. */
static void path_of(const struct bucket_files *f, char out[PATH_MAX], const char *fmt,
                    ...) PRINTF_LIKE(3, 4);
static void path_of(const struct bucket_files *f, char out[PATH_MAX], const char *fmt,
                    ...)
{
    va_list args;
    size_t n = strlen(f->dir);
    memcpy(out, f->dir, n);
    out[n++] = '/';
    va_start(args, fmt);
    vsnprintf(out + n, PATH_MAX - n, fmt, args);
    va_end(args);
}

static void replace_text(char *text, size_t size, const char *from, const char *to)
{
    char rest[sizeof(struct error)];
    size_t at = 0;
    for (const char *found; at < size && (found = strstr(text + at, from));
         at += strlen(to)) {
        at = (size_t)(found - text);
        snprintf(rest, sizeof rest, "%s", found + strlen(from));
        if (snprintf(text + at, size - at, "%s%s", to, rest) >= (int)(size - at)) return;
    }
}

enum status bucket_name_original(struct error *err, enum status st, const char *copy,
                                 const char *original)
{
    if (st == ST_OK || !err || !*copy) return st;
    replace_text(err->text, sizeof err->text, copy, original);
    replace_text(err->hint, sizeof err->hint, copy, original);
    return st;
}

/* ---- checking ---- */

/* id: of the part that the file must hold; NULL for a model file. */
static enum status check_file(const char *path, const char *id, struct error *err)
{
    struct bundle *b;
    TRY(bundle_open(path, BUNDLE_CHECK_ALL | BUNDLE_MAPPED, &b, err));
    enum status st = ST_OK;
    if (id && strncmp(b->id, id, BUNDLE_ID - 1) != 0)
        st = error_set(err, ST_DATA, "%s: it holds part %s, not the one in its name",
                       path, b->id);
    bundle_close(b);
    return st;
}

static bool is_part_name(const char *name)
{
    return strspn(name, "0123456789abcdef") == BUNDLE_ID - 1 &&
           !strcmp(name + BUNDLE_ID - 1, PARTS_SUFFIX);
}

/* The number of the version that a delta is based on; 0: none. */
static uint64_t base_of(const struct bundle *b)
{
    uint64_t base = 0;
    return bundle_whole(node_get(b->header, "base_version"), &base) ? base : 0;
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

/* Many versions in a row may name one large, damaged part. It is downloaded again only after it has
 * changed, or if it has failed only once, since that may have been the download's fault. */
static enum status download(struct bucket_files *f, const char *address, const char *id,
                            const char *temp, struct error *err)
{
    uint64_t stamp = 0;
    bool is_suspect = key_set_find(&f->damaged, hash_address(address, 0)) != SET_NONE;
    if (is_suspect) TRY(stamp_object(address, &stamp, err));
    if (is_suspect && key_set_find(&f->damaged, stamp) != SET_NONE)
        return error_set(err, ST_DATA, "%s: this object is damaged", address);
    TRY(remote_download(address, temp, err));
    enum status st = check_file(temp, id, err);
    if (st == ST_DATA)
        key_set_add(&f->damaged, is_suspect ? stamp : hash_address(address, 0));
    return st == ST_OK ? file_fsync(temp, err)
                       : bucket_name_original(err, st, temp, address);
}

static enum status move_file(const char *from, const char *to, struct error *err)
{
    if (rename(from, to) == 0) return ST_OK;
    return file_error(ST_IO, err, "cannot create it", to);
}

static enum status fetch_part(struct bucket_files *f, const char *folder, const char *id,
                              struct error *err)
{
    char name[MAX_SUFFIX], address[PATH_MAX], temp[PATH_MAX], path[PATH_MAX];
    snprintf(name, sizeof name, PARTS_FOLDER "/%s" PARTS_SUFFIX, id);
    path_of(f, path, "%s", name);
    if (file_exists(path)) return ST_OK;
    TRY(bucket_join(address, folder, name, err));
    path_of(f, temp, TEMP_FOLDER "/part");
    TRY(download(f, address, id, temp, err));
    return move_file(temp, path, err);
}

/* Fetches the parts that a model file names, and tells its base. */
static enum status fetch_parts(struct bucket_files *f, const char *model,
                               const char *folder, uint64_t *base, struct error *err)
{
    char parts[PATH_MAX];
    struct bundle *b;
    struct part_ids ids;
    TRY(bundle_open(model, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, err));
    *base = base_of(b);
    path_of(f, parts, PARTS_FOLDER);
    enum status st = version_parts_list(b, &ids, err);
    if (st == ST_OK) st = file_mkdirs(parts, err);
    /* The oldest part comes first. If the version is removed meanwhile, its successors are most
     * likely to need that one. */
    for (size_t i = ids.n; st == ST_OK && i-- > 0;)
        st = fetch_part(f, folder, ids.v[i], err);
    if (st == ST_OK && ids.n) st = file_fsync(parts, err);
    bundle_close(b);
    return st;
}

static bool has_version(const struct bucket_files *f, const struct bucket_version *v)
{
    char path[PATH_MAX], *text;
    size_t n;
    const uint64_t stamp = bucket_version_stamp(v);
    path_of(f, path, "%" PRIu64 "/" STAMP_FILE, v->number);
    if (file_read_all(path, &text, &n, sizeof stamp, NULL) != ST_OK) return false;
    bool same = n == sizeof stamp && !memcmp(text, &stamp, n);
    mem_free(text);
    path_of(f, path, "%" PRIu64 "/" BUNDLE_FILE, v->number);
    return same && file_exists(path);
}

/* Gives a temporary folder with a model file the version's number. A job reads from the file's time
 * which rows the version may have learnt. */
static enum status commit(const struct bucket_files *f, const struct bucket_version *v,
                          const char *temp, const char *model, struct error *err)
{
    char path[PATH_MAX];
    const uint64_t stamp = bucket_version_stamp(v);
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                     {.tv_sec = v->info.modified}};
    if (utimensat(AT_FDCWD, model, times, 0) != 0)
        return file_error(ST_IO, err, "cannot set its time", model);
    path_of(f, path, "%" PRIu64, v->number);
    if (!file_rename_new(temp, path)) {
        path_of(f, path, "%" PRIu64 "/" BUNDLE_FILE, v->number);
        TRY(move_file(model, path, err));
    }
    path_of(f, path, "%" PRIu64 "/" STAMP_FILE, v->number);
    TRY(file_write_atomic(path, &stamp, sizeof stamp, err));
    return file_fsync(f->dir, err);
}

/* Where a version stands in a chain of deltas. */
struct chain {
    size_t above;   /* the deltas that lead to it */
    uint64_t limit; /* its base must have a lower number than this */
};

static enum status fetch_version(struct bucket_files *f, const struct bucket_version *v,
                                 struct chain chain, struct error *err);

// NOLINTNEXTLINE(misc-no-recursion): at most LOADED_MOST_BASES deep
static enum status fetch_base(struct bucket_files *f, const struct bucket_version *delta,
                              uint64_t number, struct chain chain, struct error *err)
{
    char name[MAX_SUFFIX], file[PATH_MAX];
    struct bucket_version base = {
        .number = number, .file = file, .folder = delta->folder};
    if (chain.above++ == LOADED_MOST_BASES)
        return error_set(err, ST_DATA, "%s: the chain of deltas is longer than %d",
                         delta->file, LOADED_MOST_BASES);
    if (number >= chain.limit)
        return error_set(err, ST_DATA,
                         "%s: this delta can be fetched only under a higher number than "
                         "that of its base, version %" PRIu64,
                         delta->file, number);
    snprintf(name, sizeof name, "%" PRIu64 "/" BUNDLE_FILE, number);
    TRY(bucket_join(file, delta->folder, name, err));
    TRY(remote_stat(file, &base.info, err));
    return fetch_version(f, &base, chain, err);
}

// NOLINTNEXTLINE(misc-no-recursion)
static enum status fetch_version(struct bucket_files *f, const struct bucket_version *v,
                                 struct chain chain, struct error *err)
{
    char temp[PATH_MAX], model[PATH_MAX];
    uint64_t base;
    bool is_here = has_version(f, v);
    path_of(f, temp, TEMP_FOLDER "/%zu", chain.above);
    TRY(file_mkdirs(temp, err));
    if (is_here) {
        path_of(f, model, "%" PRIu64 "/" BUNDLE_FILE, v->number);
    } else {
        path_of(f, model, TEMP_FOLDER "/%zu/" BUNDLE_FILE, chain.above);
        TRY(download(f, v->file, NULL, model, err));
    }
    enum status st = fetch_parts(f, model, v->folder, &base, err);
    TRY(bucket_name_original(err, st, model, v->file));
    if (base) TRY(fetch_base(f, v, base, chain, err));
    return is_here ? ST_OK : commit(f, v, temp, model, err);
}

static enum status remove_temps(const struct bucket_files *f, struct error *err)
{
    char path[PATH_MAX];
    path_of(f, path, TEMP_FOLDER);
    return file_remove_tree(path, err);
}

enum status bucket_files_fetch(struct bucket_files *f, const struct bucket_version *v,
                               bool is_alone, struct error *err)
{
    if (v->is_onnx) {
        error_set(err, ST_DATA, "%s: this is an ONNX file, not a bundle", v->file);
        return error_hint(err, ST_DATA, "export it without --to");
    }
    const struct chain top = {.limit = is_alone ? v->number : UINT64_MAX};
    enum status st = fetch_version(f, v, top, err);
    enum status removed = remove_temps(f, st == ST_OK ? err : NULL);
    return st == ST_OK ? removed : st;
}

/* ---- removing ---- */

struct needed_files {
    struct key_set versions;
    struct text_set parts;
};

static struct text id_text(const char *id)
{
    return (struct text){id, BUNDLE_ID - 1};
}

/* A version that cannot be read needs nothing. */
static enum status add_needs(const struct bucket_files *f, uint64_t version,
                             struct needed_files *needed, struct error *err)
{
    char path[PATH_MAX];
    struct bundle *b;
    struct part_ids ids;
    path_of(f, path, "%" PRIu64 "/" BUNDLE_FILE, version);
    enum status st = bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, err);
    if (st != ST_OK) return st == ST_DATA || st == ST_NOINPUT ? ST_OK : st;
    if (version_parts_list(b, &ids, NULL) != ST_OK) ids.n = 0;
    bool ok = !base_of(b) || key_set_add(&needed->versions, base_of(b)) != SET_NONE;
    for (size_t i = 0; ok && i < ids.n; i++)
        ok = text_set_add(&needed->parts, id_text(ids.v[i])) != SET_NONE;
    bundle_close(b);
    return ok ? ST_OK : mem_error(err, path, ids.n * BUNDLE_ID);
}

/* The rename comes first, so that no reader finds half a version. */
static enum status remove_version(const struct bucket_files *f, uint64_t version,
                                  struct error *err)
{
    char path[PATH_MAX], temp[PATH_MAX];
    path_of(f, path, "%" PRIu64, version);
    path_of(f, temp, TEMP_FOLDER);
    if (rename(path, temp) != 0 && errno != ENOENT)
        return file_error(ST_IO, err, "cannot remove it", path);
    return remove_temps(f, err);
}

static enum status keep_versions(const struct bucket_files *f, const char **names,
                                 size_t n, struct needed_files *needed, struct error *err)
{
    /* The set grows by the bases that are found. */
    for (size_t i = 0; i < needed->versions.n; i++)
        TRY(add_needs(f, needed->versions.keys[i], needed, err));
    for (size_t i = 0; i < n; i++) {
        uint64_t version = bundle_version_of(names[i]);
        if (version && key_set_find(&needed->versions, version) == SET_NONE)
            TRY(remove_version(f, version, err));
    }
    return ST_OK;
}

/* Removes the parts that are not in the set. Without a set, it removes the damaged ones. */
static enum status keep_parts(const struct bucket_files *f, const struct text_set *needed,
                              struct error *err)
{
    char path[PATH_MAX];
    const char **names;
    size_t n;
    path_of(f, path, PARTS_FOLDER);
    if (!file_exists(path)) return ST_OK;
    TRY(file_list(path, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        if (!is_part_name(names[i])) continue;
        path_of(f, path, PARTS_FOLDER "/%s", names[i]);
        bool goes = needed ? text_set_find(needed, id_text(names[i])) == SET_NONE
                           : check_file(path, names[i], NULL) == ST_DATA;
        if (goes) st = file_remove_tree(path, err);
    }
    mem_free(names);
    return st;
}

enum status bucket_files_keep(struct bucket_files *f, bucket_files_filter *is_wanted,
                              void *arg, struct error *err)
{
    const char **names;
    size_t n;
    struct needed_files needed = {0};
    TRY(file_list(f->dir, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        uint64_t version = bundle_version_of(names[i]);
        if (!version || !is_wanted(arg, version)) continue;
        if (key_set_add(&needed.versions, version) == SET_NONE)
            st = mem_error(err, f->dir, n * sizeof version);
    }
    if (st == ST_OK) st = keep_versions(f, names, n, &needed, err);
    if (st == ST_OK) st = keep_parts(f, &needed.parts, err);
    key_set_close(&needed.versions);
    text_set_close(&needed.parts);
    mem_free(names);
    return st;
}

/* ---- the whole ---- */

/* A file that was damaged on this disk would otherwise never be fetched again. */
static enum status remove_damaged(const struct bucket_files *f, struct error *err)
{
    char path[PATH_MAX];
    const char **names;
    size_t n;
    TRY(file_list(f->dir, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        uint64_t version = bundle_version_of(names[i]);
        path_of(f, path, "%" PRIu64 "/" BUNDLE_FILE, version);
        if (version && check_file(path, NULL, NULL) == ST_DATA)
            st = remove_version(f, version, err);
    }
    mem_free(names);
    return st == ST_OK ? keep_parts(f, NULL, err) : st;
}

static enum status take_lock(struct bucket_files *f, struct error *err)
{
    char mark[PATH_MAX];
    path_of(f, mark, BUCKET_FILES_MARK);
    if (f->lock >= 0) close(f->lock);
    f->lock = open(mark, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0666);
    if (f->lock < 0) return file_error(ST_CANTCREATE, err, "cannot create it", mark);
    if (file_lock(f->lock, FILE_LOCK_EXCLUSIVE) != FILE_LOCK_HELD) return ST_OK;
    close(f->lock);
    f->lock = -1;
    return error_set(err, ST_BUSY, "%s: another process fetches versions into it",
                     f->dir);
}

enum status bucket_files_restore(struct bucket_files *f, struct error *err)
{
    struct stat mark;
    if (f->lock >= 0 && fstat(f->lock, &mark) == 0 && mark.st_nlink) return ST_OK;
    if (!file_exists(f->dir)) {
        TRY(file_mkdirs(f->dir, err));
        if (chmod(f->dir, f->mode) != 0)
            return file_error(ST_IO, err, "cannot set its permissions", f->dir);
    }
    return take_lock(f, err);
}

enum status bucket_files_open(struct bucket_files *f, const char *dir, struct error *err)
{
    struct stat folder;
    *f = (struct bucket_files){.lock = -1};
    if (strlen(dir) >= sizeof f->dir - MAX_SUFFIX)
        return error_set(err, ST_CANTCREATE, "%.200s: the path is too long", dir);
    snprintf(f->dir, sizeof f->dir, "%s", dir);
    TRY(file_mkdirs(dir, err));
    if (stat(dir, &folder) != 0) return file_error(ST_IO, err, "cannot open it", dir);
    f->mode = folder.st_mode & ALLPERMS;
    TRY(take_lock(f, err));
    TRY(remove_temps(f, err));
    return remove_damaged(f, err);
}

void bucket_files_close(struct bucket_files *f)
{
    if (f->lock >= 0) close(f->lock);
    f->lock = -1;
    key_set_close(&f->damaged);
}
