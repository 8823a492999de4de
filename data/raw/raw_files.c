/* The files of a source. */
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/os/installed.h"
#include "common/base/mem.h"
#include "data/raw/raw.h"
#include "data/raw/raw_tables.h"

struct found {
    char *path;
    dev_t device;
    ino_t inode;
};

struct found_list {
    struct found *v;
    size_t n, capacity;
};

static enum status add(struct found_list *list, const char *path, const struct stat *info,
                       struct error *err)
{
    TRY(ARRAY_NEED(list->v, list->capacity, list->n + 1, "input files", err));
    char *copy = mem_strdup(path);
    if (!copy) return mem_error(err, "input files", strlen(path));
    list->v[list->n++] = (struct found){copy, info->st_dev, info->st_ino};
    return ST_OK;
}

/* ---- folders ---- */

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct found *)a)->path, ((const struct found *)b)->path);
}

static void sort_from(struct found_list *list, size_t first)
{
    if (list->n > first) qsort(list->v + first, list->n - first, sizeof *list->v, by_path);
}

/* The folders that one is in, so that links cannot lead round for ever. */
struct folder {
    const struct folder *outer;
    struct stat info;
};

static bool is_inside(const struct folder *f, const struct stat *info)
{
    while (f && (f->info.st_dev != info->st_dev || f->info.st_ino != info->st_ino)) f = f->outer;
    return f != NULL;
}

/* What programs leave beside the rows: _SUCCESS, _temporary, _metadata, .part-0.crc. A folder
 * may be called _day=5. */
static bool is_left_out(const char *name)
{
    size_t n = strlen(name);
    return name[0] == '.' || (name[0] == '_' && !strchr(name, '=')) ||
           (n > 4 && !strcmp(name + n - 4, ".crc"));
}

static enum status add_folder(struct found_list *list, const char *path, const struct folder *outer,
                              struct error *err);

static enum status add_entry(struct found_list *list, const char *path, const struct folder *outer,
                             struct error *err)
{
    struct stat info;
    if (stat(path, &info) != 0) return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
    if (S_ISREG(info.st_mode)) return add(list, path, &info, err);
    if (!S_ISDIR(info.st_mode) || is_inside(outer, &info)) return ST_OK;
    return add_folder(list, path, &(struct folder){outer, info}, err);
}

static enum status add_folder(struct found_list *list, const char *path, const struct folder *outer,
                              struct error *err)
{
    DIR *dir = opendir(path);
    if (!dir) return error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno));
    size_t n = strlen(path);
    const char *slash = n && path[n - 1] == '/' ? "" : "/";
    enum status st = ST_OK;
    for (const struct dirent *e; st == ST_OK && (e = readdir(dir));) {
        char name[PATH_MAX];
        if (is_left_out(e->d_name)) continue;
        if (snprintf(name, sizeof name, "%s%s%s", path, slash, e->d_name) >= (int)sizeof name)
            st = error_set(err, ST_NOINPUT, "%s: %s", path, strerror(ENAMETOOLONG));
        else
            st = add_entry(list, name, outer, err);
    }
    closedir(dir);
    return st;
}

/* All files in a folder and those in it, by name. */
static enum status add_all(struct found_list *list, const char *path, const struct stat *info,
                           struct error *err)
{
    size_t before = list->n;
    TRY(add_folder(list, path, &(struct folder){NULL, *info}, err));
    sort_from(list, before);
    if (list->n > before) return ST_OK;
    error_set(err, ST_NOINPUT, "%s: the folder contains no data files", path);
    return error_hint(err, ST_NOINPUT, "files whose names begin with . or _ are ignored");
}

/* ---- tables ---- */

/* Removes from the files of `pattern`, which begin at index `first`, those that the log of a
 * table excludes. `selected` as in raw_tables_check(). */
static enum status keep_live(struct found_list *list, size_t first, const char *pattern,
                             bool selected, struct error *err)
{
    struct raw_tables *tables = mem_zeroed(1, sizeof *tables);
    if (!tables) return mem_error(err, "input files", sizeof *tables);
    enum status st = ST_OK;
    size_t kept = first;
    for (size_t i = first; i < list->n; i++) {
        bool live = true;
        if (st == ST_OK) st = raw_tables_check(tables, list->v[i].path, selected, &live, err);
        if (live)
            list->v[kept++] = list->v[i];
        else
            mem_free(list->v[i].path);
    }
    if (st == ST_OK && kept == first && list->n > first)
        st = error_set(err, ST_NOINPUT,
                       "%s: none of these files belongs to the newest version of the Delta "
                       "Lake table %s",
                       pattern, tables->root);
    list->n = kept;
    raw_tables_close(tables);
    mem_free(tables);
    return st;
}

/* ---- patterns ---- */

/* The pattern as a plain name: also of a file whose name holds glob signs. */
static enum status add_plain(struct found_list *list, const char *path, struct error *err)
{
    struct stat info;
    if (stat(path, &info) != 0) {
        error_set(err, ST_NOINPUT, "%s: %s", path,
                  errno == ENOENT ? "no such file" : strerror(errno));
        return error_hint(err, ST_NOINPUT, "paths are relative to the current directory");
    }
    if (!S_ISDIR(info.st_mode)) return add(list, path, &info, err);
    size_t before = list->n;
    TRY(add_all(list, path, &info, err));
    return keep_live(list, before, path, false, err);
}

/* Folders count where a pattern finds nothing else. */
static enum status add_folders(struct found_list *list, const glob_t *hits, struct error *err)
{
    size_t before = list->n;
    for (size_t i = 0; i < hits->gl_pathc; i++) {
        struct stat info;
        const char *path = hits->gl_pathv[i];
        if (stat(path, &info) == 0 && S_ISDIR(info.st_mode))
            TRY(add_folder(list, path, &(struct folder){NULL, info}, err));
    }
    sort_from(list, before);
    return ST_OK;
}

static enum status add_files(struct found_list *list, const char *pattern,
                             struct error *err)
{
    if (!strcmp(pattern, SOURCE_STREAM)) return add(list, pattern, &(struct stat){0}, err);
    if (!strpbrk(pattern, "*?[")) return add_plain(list, pattern, err);
    glob_t hits;
    int got = glob(pattern, 0, NULL, &hits);
    if (got == GLOB_NOSPACE) return mem_error(err, pattern, 0);
    if (got != 0) {
        struct stat info;
        if (stat(pattern, &info) == 0) return add_plain(list, pattern, err);
        return error_set(err, ST_NOINPUT, "%s: no file matches", pattern);
    }
    enum status st = ST_OK;
    size_t before = list->n;
    for (size_t i = 0; st == ST_OK && i < hits.gl_pathc; i++) {
        struct stat info;
        if (stat(hits.gl_pathv[i], &info) == 0 && S_ISREG(info.st_mode))
            st = add(list, hits.gl_pathv[i], &info, err);
    }
    if (st == ST_OK && list->n == before) st = add_folders(list, &hits, err);
    globfree(&hits);
    if (st == ST_OK && list->n == before)
        return error_set(err, ST_NOINPUT, "%s: no regular file matches", pattern);
    return st == ST_OK ? keep_live(list, before, pattern, true, err) : st;
}

/* What is not here may be data of the example configurations. */
static enum status add_pattern(struct found_list *list, const char *pattern,
                               struct error *err)
{
    char example[PATH_MAX];
    enum status st = add_files(list, pattern, err);
    if (st != ST_NOINPUT || !installed_path(pattern, example, sizeof example)) return st;
    return add_files(list, example, NULL) == ST_OK ? ST_OK : st;
}

/* A file's identity, as a member of a text_set. */
struct identity {
    uint64_t device, inode;
};

static struct text as_text(const struct identity *id)
{
    return (struct text){(const char *)id, sizeof *id};
}

/* Sorted; a file reached by two paths is kept under the first. */
static enum status sort_once(struct found_list *list, struct error *err)
{
    struct text_set seen = {0};
    enum status st = ST_OK;
    size_t kept = 0;
    sort_from(list, 0);
    for (size_t i = 0; i < list->n; i++) {
        struct found *f = &list->v[i];
        uint32_t index = text_set_add(&seen, as_text(&(struct identity){f->device, f->inode}));
        if (index == SET_NONE) st = mem_error(err, "input files", i * sizeof(struct identity));
        if (index == kept)
            list->v[kept++] = *f;
        else
            mem_free(f->path);
    }
    list->n = kept;
    text_set_close(&seen);
    return st;
}

/* Array and strings in one block. */
static enum status pack(const struct found_list *list, const char ***files,
                        struct error *err)
{
    size_t bytes = list->n * sizeof **files;
    for (size_t i = 0; i < list->n; i++) bytes += strlen(list->v[i].path) + 1;
    const char **out = mem_alloc(bytes);
    if (!out) return mem_error(err, "input files", bytes);
    char *at = (char *)(out + list->n);
    for (size_t i = 0; i < list->n; i++) {
        out[i] = at;
        at = stpcpy(at, list->v[i].path) + 1;
    }
    *files = out;
    return ST_OK;
}

enum status raw_expand(const struct source_cfg *source, const char ***files, size_t *n,
                       struct error *err)
{
    struct found_list list = {0};
    enum status st = ST_OK;
    if (source->files.n == 0) st = error_set(err, ST_NOINPUT, "no input files are given");
    for (size_t i = 0; st == ST_OK && i < source->files.n; i++)
        st = add_pattern(&list, source->files.v[i], err);
    if (st == ST_OK) {
        if (!source->as_listed) st = sort_once(&list, err);
        if (st == ST_OK) st = pack(&list, files, err);
    }
    if (st == ST_OK) *n = list.n;
    for (size_t i = 0; i < list.n; i++) mem_free(list.v[i].path);
    mem_free(list.v);
    return st;
}

static enum status find_common(const char *const *a, size_t n_a, const char *const *b, size_t n_b,
                               size_t *common, struct error *err)
{
    struct text_set known = {0};
    struct stat s;
    enum status st = ST_OK;
    for (size_t i = 0; i < n_a && st == ST_OK; i++)
        if (stat(a[i], &s) == 0 &&
            text_set_add(&known, as_text(&(struct identity){s.st_dev, s.st_ino})) == SET_NONE)
            st = mem_error(err, "input files", i * sizeof(struct identity));
    for (size_t k = 0; k < n_b; k++)
        *common += stat(b[k], &s) == 0 &&
                   text_set_find(&known, as_text(&(struct identity){s.st_dev, s.st_ino})) != SET_NONE;
    text_set_close(&known);
    return st;
}

enum status raw_common_files(const struct source_cfg *a, const struct source_cfg *b, size_t *common,
                             struct error *err)
{
    const char **of_a = NULL, **of_b = NULL;
    size_t n_a = 0, n_b = 0;
    *common = 0;
    enum status st = raw_expand(a, &of_a, &n_a, err);
    if (st == ST_OK) st = raw_expand(b, &of_b, &n_b, err);
    if (st == ST_OK) st = find_common(of_a, n_a, of_b, n_b, common, err);
    mem_free(of_a);
    mem_free(of_b);
    return st == ST_NOMEM ? st : ST_OK;
}
