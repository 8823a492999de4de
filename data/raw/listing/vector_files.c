#include "data/raw/listing/vector_files.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/config/settings.h"
#include "common/store/run_dir.h"

/* ---- names ---- */

static const char *const compressions[] = {".gz", ".gzip", ".zst", ".zstd", ".xz", ".bz2", ".lz4", ".snappy", NULL};
static const char *const readable[] = {".parquet", ".parq", ".pq", ".csv", ".tsv", ".jsonl", ".ndjson", ".frame", NULL};
static const char *const foreign[] = {".npy",         ".npz",   ".pkl",     ".pickle", ".pt",  ".pth",
                                      ".safetensors", ".arrow", ".feather", ".xlsx",   ".orc", NULL};

/* The length of the name's first n bytes without one of these endings. */
static size_t without(const char *name, size_t n, const char *const *endings)
{
    for (; *endings; endings++) {
        const size_t k = strlen(*endings);
        if (n > k && !strncasecmp(name + n - k, *endings, k)) return n - k;
    }
    return n;
}

/* The length of the table's name in a file's name, or 0 if the file has another ending. */
static size_t stem_of(const char *name, const char *const *endings)
{
    const size_t n = without(name, strlen(name), compressions);
    const size_t stem = without(name, n, endings);
    return stem < n ? without(name, stem, compressions) : 0;
}

static const char *table_of(struct arena *a, const char *prefix, const char *name, size_t n)
{
    char *table = arena_printf(a, "%s%.*s", prefix, (int)n, name);
    char *to = table;
    for (const char *c = table; c && *c; c++) {
        const bool is_escape = !strncmp(c, "%25", 3) || !strncmp(c, "%2F", 3) || !strncmp(c, "%2E", 3);
        if (!is_escape) {
            *to++ = *c;
            continue;
        }
        *to++ = (char)strtol((const char[]){c[1], c[2], '\0'}, NULL, 16);
        c += 2;
    }
    if (to) *to = '\0';
    return table;
}

bool vector_files_can_read(const char *name)
{
    return stem_of(name, readable) > 0;
}

bool vector_files_is_excluded(const struct hot_start_cfg *h, const char *table)
{
    char name[PATH_MAX];
    snprintf(name, sizeof name, "table/%s", table);
    for (size_t i = 0; i < h->exclude.n; i++)
        if (!fnmatch(h->exclude.v[i], name, FNM_NOESCAPE)) return true;
    return false;
}

bool vector_files_is_unused(const struct hot_start_cfg *h, const char *table)
{
    return !h->rename.n && vector_files_is_excluded(h, table);
}

/* ---- listing ---- */

struct walk {
    struct arena *arena;
    vector_file_visitor *visit;
    void *arg;
};

static bool is_run(const char *path)
{
    char part[PATH_MAX];
    return file_exists(run_dir_path(part, path, RUN_CHECKPOINTS)) || file_exists(run_dir_path(part, path, RUN_STATUS));
}

static bool has_parts(const char *folder)
{
    const char **names = NULL;
    size_t n = 0;
    bool has = false;
    if (is_run(folder) || file_list(folder, &names, &n, NULL) != ST_OK) return false;
    for (size_t i = 0; i < n; i++) has |= !strncmp(names[i], "part", strlen("part")) && stem_of(names[i], readable);
    mem_free((void *)names);
    return has;
}

static enum status list_folder(const struct walk *w, const char *folder, const char *prefix, struct error *err);

/* Visits the tables of one entry of a folder. `prefix` is the beginning of their names, such as "wide/". */
static enum status list_entry(const struct walk *w, const char *path, const char *prefix, const char *name,
                              struct error *err)
{
    size_t stem = stem_of(name, readable);
    if (!stem && file_is_dir(path)) {
        const bool has_tables =
            *prefix ? !strcmp(prefix, "own_dim/") : !strcmp(name, "wide") || !strcmp(name, "own_dim");
        if (has_parts(path))
            stem = strlen(name);
        else if (has_tables)
            return list_folder(w, path, arena_printf(w->arena, "%s%s/", prefix, name), err);
    }
    const bool is_readable = stem > 0;
    if (!is_readable) stem = stem_of(name, foreign);
    if (!stem) return ST_OK;
    return w->visit(w->arg, (struct table_file){table_of(w->arena, prefix, name, stem), path}, is_readable, err);
}

static enum status list_folder(const struct walk *w, const char *folder, const char *prefix, struct error *err)
{
    const char **names = NULL;
    size_t n = 0;
    if (!prefix) return arena_status(w->arena, "names of tables", err);
    TRY(file_list(folder, &names, &n, err));
    enum status st = ST_OK;
    const char *slash = folder[strlen(folder) - 1] == '/' ? "" : "/";
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const char *path = arena_printf(w->arena, "%s%s%s", folder, slash, names[i]);
        if (path && *names[i] != '.') st = list_entry(w, path, prefix, names[i], err);
    }
    mem_free((void *)names);
    return st == ST_OK ? arena_status(w->arena, "names of tables", err) : st;
}

enum status vector_files_visit(const char *path, struct arena *arena, vector_file_visitor *visit, void *arg,
                               struct error *err)
{
    const struct walk w = {arena, visit, arg};
    const char *slash = strrchr(path, '/');
    if (file_is_dir(path)) return is_run(path) ? ST_OK : list_folder(&w, path, "", err);
    if (!file_exists(path)) return error_set(err, ST_NOINPUT, "%s does not exist", path);
    return list_entry(&w, path, "", slash ? slash + 1 : path, err);
}
