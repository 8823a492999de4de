/* The files of a finished source: all that the listing finds, in order and each once. */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/installed.h"
#include "data/raw/listing/left_out.h"
#include "data/raw/listing/listing.h"
#include "data/raw/raw.h"

/* A command lists its sources many times, but a store only once in so many seconds. */
static const double REUSED_SECONDS = 60;

void found_files_close(struct found_files *f)
{
    mem_free(f->v);
    arena_close(&f->arena);
    *f = (struct found_files){0};
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct found_file *)a)->path, ((const struct found_file *)b)->path);
}

static void sort_from(struct found_files *list, size_t first)
{
    if (list->n > first) qsort(list->v + first, list->n - first, sizeof *list->v, by_path);
}

/* A command lists its sources many times, but should warn of a folder only once. */
static void warn_temporary(const char *path)
{
    static _Atomic uint64_t warned[16]; /* hashes of folders; later ones get no warning */
    const char *slash = strrchr(path, '/');
    uint64_t folder = hash_bytes(path, slash ? (size_t)(slash - path) : 0, 0) | 1;
    for (size_t i = 0; i < sizeof warned / sizeof *warned; i++) {
        uint64_t found = 0;
        if (atomic_compare_exchange_strong(&warned[i], &found, folder))
            log_line(LOG_WARN, "data",
                     "%s and any like it are left out, because writers give such names to "
                     "unfinished or auxiliary files; to read them, name them in the source, or their ending",
                     path);
        if (!found || found == folder) return;
    }
}

static enum status add(void *files, const struct listed_file *f, struct error *err)
{
    struct found_files *list = files;
    struct storage_info info = {0};
    if (f->temporary) {
        warn_temporary(f->path);
        return ST_OK;
    }
    int code = strcmp(f->path, SOURCE_STREAM) != 0 ? storage_stat(f->path, &info) : 0;
    if (code && code != EREMOTEIO && f->table) {
        error_set(err, ST_NOINPUT, "%s: %s, but %s lists it as a file of %s", f->path,
                  strerror(code), f->table->log, f->table->name);
        return error_hint(err, ST_NOINPUT,
                          "if the folder is being copied, wait until the copy is complete");
    }
    if (code) return storage_error(f->path, code, err);
    TRY(ARRAY_NEED(list->v, list->capacity, list->n + 1, "input files", err));
    const char *path = arena_strdup(&list->arena, f->path);
    if (!path) return mem_error(err, "input files", strlen(f->path));
    list->v[list->n++] = (struct found_file){path, info.state, f->done};
    return ST_OK;
}

/* What is not here may be data of the example configurations. */
static enum status add_pattern(const struct listing *l, const char *pattern, struct error *err)
{
    char example[PATH_MAX];
    struct found_files *list = l->arg;
    size_t first = list->n;
    if (!strcmp(pattern, SOURCE_STREAM)) return add(list, &(struct listed_file){.path = pattern}, err);
    enum status st = listing_walk(l, pattern, err);
    if (st == ST_NOINPUT && list->n == first && installed_path(pattern, example, sizeof example) &&
        listing_walk(l, example, NULL) == ST_OK)
        st = ST_OK;
    sort_from(list, first);
    return st;
}

/* A file's identity, as a member of a text_set. */
struct identity {
    uint64_t device, inode;
};
#define IDENTITY(file)                                                                   \
    ((struct text){(const char *)&(struct identity){(file).state.device, (file).state.inode}, \
                   sizeof(struct identity)})

/* Sorted; a file reached by two paths is kept under the first. */
static enum status sort_once(struct found_files *list, struct error *err)
{
    struct text_set seen = {0};
    enum status st = ST_OK;
    size_t kept = 0;
    sort_from(list, 0);
    for (size_t i = 0; i < list->n; i++) {
        uint32_t index = text_set_add(&seen, IDENTITY(list->v[i]));
        if (index == SET_NONE) st = mem_error(err, "input files", i * sizeof(struct identity));
        if (index == kept) list->v[kept++] = list->v[i];
    }
    list->n = kept;
    text_set_close(&seen);
    return st;
}

static enum status drop_left_out(const struct source_cfg *source, struct found_files *list,
                                 struct error *err)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->n; i++)
        if (!left_out_has(source, list->v[i].path)) list->v[kept++] = list->v[i];
    if (list->n && !kept)
        return error_set(err, ST_NOINPUT, "%s: all of its files were added after the run began",
                         source->files.v[0]);
    list->n = kept;
    return ST_OK;
}

enum status listing_find(const struct source_cfg *source, const struct list_cfg *done_files,
                         double reused_seconds, struct found_files *out, struct error *err)
{
    const struct listing l = {
        .done_files = done_files, .visit = add, .arg = out, .reused_seconds = reused_seconds};
    if (source->files.n == 0) return error_set(err, ST_NOINPUT, "no input files are given");
    for (size_t i = 0; i < source->files.n; i++) TRY(add_pattern(&l, source->files.v[i], err));
    TRY(drop_left_out(source, out, err));
    return source->as_listed ? ST_OK : sort_once(out, err);
}

/* Array and strings in one block. */
static enum status pack(const struct found_files *list, const char ***files,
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
    struct found_files list = {0};
    enum status st = listing_find(source, NULL, REUSED_SECONDS, &list, err);
    if (st == ST_OK) st = pack(&list, files, err);
    if (st == ST_OK) *n = list.n;
    found_files_close(&list);
    return st;
}

enum status raw_common_files(const struct source_cfg *a, const struct source_cfg *b, size_t *common,
                             struct error *err)
{
    struct found_files of_a = {0}, of_b = {0};
    struct text_set known = {0};
    *common = 0;
    enum status st = listing_find(a, NULL, REUSED_SECONDS, &of_a, err);
    if (st == ST_OK) st = listing_find(b, NULL, REUSED_SECONDS, &of_b, err);
    for (size_t i = 0; st == ST_OK && i < of_a.n; i++)
        if (of_a.v[i].state.inode && text_set_add(&known, IDENTITY(of_a.v[i])) == SET_NONE)
            st = mem_error(err, "input files", i * sizeof(struct identity));
    for (size_t i = 0; st == ST_OK && i < of_b.n; i++)
        *common += text_set_find(&known, IDENTITY(of_b.v[i])) != SET_NONE;
    text_set_close(&known);
    found_files_close(&of_a);
    found_files_close(&of_b);
    return st == ST_NOMEM ? st : ST_OK;
}
