#include "cli/job/vectors/table_folder.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/os/file.h"
#include "common/store/ckpt/ckpt.h"
#include "data/raw/io/source_hash.h"
#include "model/assemble/tables.h"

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

static enum status take_file(void *folder, struct table_file file, bool is_readable, struct error *err)
{
    struct table_folder *f = folder;
    if (is_readable) return table_folder_add(f, file, err);
    if (!f->foreign.path) f->foreign = file;
    return ST_OK;
}

static enum status list(struct table_folder *f, const char *path, struct error *err)
{
    return ckpt_is(path) ? ST_OK : vector_files_visit(path, &f->arena, take_file, f, err);
}

bool table_folder_is(const char *path)
{
    struct table_folder f = {0};
    struct error ignored;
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
    TRY(list(out, path, err));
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
        if (vector_files_can_read(names[i]) && snprintf(path, sizeof path, "%s/%s", folder, names[i]) < PATH_MAX)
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
