#include "cli/job/vectors/table_folder.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "common/base/containers/array.h"
#include "common/base/os/file.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/run_dir.h"
#include "data/raw/io/source_hash.h"
#include "model/assemble/tables.h"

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

void table_folder_put_stem(const char *folder, const char *table, struct buffer *out)
{
    const char *own = model_tables_source(table);
    buffer_printf(out, "%s%s", folder, *folder && folder[strlen(folder) - 1] == '/' ? "" : "/");
    for (const char *c = table; *c; c++)
        if (*c == '%' || (*c == '/' && c >= own) || (*c == '.' && (c == table || c[-1] == '/')))
            buffer_printf(out, "%%%02X", (unsigned)*c);
        else
            buffer_add(out, c, 1);
}

/* ---- listing ---- */

static bool is_run(const char *path)
{
    char part[PATH_MAX];
    return ckpt_is(path) || file_exists(run_dir_path(part, path, RUN_CHECKPOINTS)) ||
           file_exists(run_dir_path(part, path, RUN_STATUS));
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

const struct table_file *table_folder_find(const struct table_folder *f, const char *table)
{
    for (size_t i = 0; i < f->n; i++)
        if (!strcmp(f->files[i].table, table)) return &f->files[i];
    return NULL;
}

enum status table_folder_add(struct table_folder *f, struct table_file file, struct error *err)
{
    if (!file.table || !file.path) return mem_error(err, "names of tables", f->n);
    const struct table_file *other = table_folder_find(f, file.table);
    if (other) {
        error_set(err, ST_DATA, "table %s has two files, %s and %s", file.table, other->path, file.path);
        return error_hint(err, ST_DATA, "remove one of them");
    }
    TRY(ARRAY_NEED(f->files, f->capacity, f->n + 1, "names of tables", err));
    f->files[f->n++] = file;
    return ST_OK;
}

static enum status list_folder(struct table_folder *f, const char *folder, const char *prefix, struct error *err);

/* Adds the tables of one entry of a folder. `prefix` is the beginning of their names, such as "wide/". */
static enum status list_entry(struct table_folder *f, const char *path, const char *prefix, const char *name,
                              struct error *err)
{
    size_t stem = stem_of(name, readable);
    if (!stem && file_is_dir(path)) {
        const bool has_tables =
            *prefix ? !strcmp(prefix, MODEL_OWN_PREFIX) : !strcmp(name, "wide") || !strcmp(name, "own_dim");
        if (has_parts(path))
            stem = strlen(name);
        else if (has_tables)
            return list_folder(f, path, arena_printf(&f->arena, "%s%s/", prefix, name), err);
    }
    if (stem) return table_folder_add(f, (struct table_file){table_of(&f->arena, prefix, name, stem), path}, err);
    stem = stem_of(name, foreign);
    if (stem && !f->foreign.path) f->foreign = (struct table_file){table_of(&f->arena, prefix, name, stem), path};
    return ST_OK;
}

static enum status list_folder(struct table_folder *f, const char *folder, const char *prefix, struct error *err)
{
    const char **names = NULL;
    size_t n = 0;
    if (!prefix) return arena_status(&f->arena, "names of tables", err);
    TRY(file_list(folder, &names, &n, err));
    enum status st = ST_OK;
    const char *slash = folder[strlen(folder) - 1] == '/' ? "" : "/";
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const char *path = arena_printf(&f->arena, "%s%s%s", folder, slash, names[i]);
        if (path && *names[i] != '.') st = list_entry(f, path, prefix, names[i], err);
    }
    mem_free((void *)names);
    return st == ST_OK ? arena_status(&f->arena, "names of tables", err) : st;
}

static enum status list(struct table_folder *f, const char *path, struct error *err)
{
    const char *slash = strrchr(path, '/');
    if (file_is_dir(path)) return list_folder(f, path, "", err);
    if (!file_exists(path)) return error_set(err, ST_NOINPUT, "%s does not exist", path);
    return list_entry(f, path, "", slash ? slash + 1 : path, err);
}

bool table_folder_is(const char *path)
{
    struct table_folder f = {0};
    struct error ignored;
    if (!file_exists(path) || is_run(path)) return false;
    (void)list(&f, path, &ignored); /* whoever reads the folder reports a failure */
    const bool has_tables = f.n || f.foreign.path;
    table_folder_close(&f);
    return has_tables;
}

enum status table_folder_refuse_format(const char *path, struct error *err)
{
    error_set(err, ST_DATA, "%s: mtps cannot read this format", path);
    return error_hint(err, ST_DATA, "save the table as Parquet or CSV, with the columns id and vector");
}

enum status table_folder_list(const char *path, struct table_folder *out, struct error *err)
{
    char mark[PATH_MAX];
    snprintf(mark, sizeof mark, "%s/" TABLE_FOLDER_UNFINISHED, path);
    if (file_exists(mark)) {
        error_set(err, ST_DATA, "%s: a dump into this folder has not finished, so it may mix two models", path);
        return error_hint(err, ST_DATA, "repeat `mtps ckpt dump` with all tables");
    }
    if (!is_run(path)) TRY(list(out, path, err));
    if (out->n) return ST_OK;
    if (out->foreign.path) return table_folder_refuse_format(out->foreign.path, err);
    error_set(err, ST_NOINPUT, "%s has no vectors", path);
    return error_hint(err, ST_NOINPUT, "name a folder with a file TABLE.parquet or TABLE.csv for each table");
}

/* ---- contents ---- */

enum status table_folder_read(struct table_folder *f, const struct schema *schema, struct error *err)
{
    ARENA_ARRAY(&f->arena, f->rows, f->n);
    TRY(arena_status(&f->arena, "tables", err));
    for (size_t i = 0; i < f->n; i++) {
        struct keyed_rows *rows = &f->rows[f->n_rows];
        TRY(table_file_read(f->files[i], id_rule_of(schema, f->files[i].table), rows, err));
        if (rows->dim)
            f->n_rows++;
        else
            keyed_rows_close(rows);
    }
    return f->n_rows ? ST_OK : error_set(err, ST_DATA, "%s: has no rows", f->files[0].path);
}

static void add_sample(struct source_hash *hash, const char *path)
{
    uint64_t sample = 0;
    if (source_sample(path, &sample)) source_hash_add(hash, &sample, sizeof sample);
}

static void add_samples_of_parts(struct source_hash *hash, const char *folder)
{
    const char **names = NULL;
    size_t n = 0;
    char path[PATH_MAX];
    if (file_list(folder, &names, &n, NULL) != ST_OK) return;
    for (size_t i = 0; i < n; i++)
        if (stem_of(names[i], readable) && snprintf(path, sizeof path, "%s/%s", folder, names[i]) < PATH_MAX)
            add_sample(hash, path);
    mem_free((void *)names);
}

void table_folder_digest(const struct table_folder *f, char out[TABLE_FOLDER_DIGEST])
{
    struct source_hash hash = source_hash_contents();
    for (const struct table_file *file = f->files; file < f->files + f->n; file++) {
        source_hash_text(&hash, file->table);
        (file_is_dir(file->path) ? add_samples_of_parts : add_sample)(&hash, file->path);
    }
    snprintf(out, TABLE_FOLDER_DIGEST, "%016" PRIx64, hash.a);
}

void table_folder_close(struct table_folder *f)
{
    for (size_t i = 0; i < f->n_rows; i++) keyed_rows_close(&f->rows[i]);
    mem_free(f->files);
    arena_close(&f->arena);
    *f = (struct table_folder){0};
}
