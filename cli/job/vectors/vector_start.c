#include "cli/job/vectors/vector_start.h"

#include <inttypes.h>

#include "build_id.h"
#include "cli/job/vectors/table_folder.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/base/text/nearest.h"
#include "common/config/load/dims.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/mirror/fetch.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"
#include "worker/ckpt/ckpt_import.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_source.h"

/* The model's schema, built from the columns of the first training file before training begins. `schema` is NULL if
 * there is no such file yet, or if the configuration has a fault, which the training will report. */
struct preview {
    struct raw_columns columns;
    struct schema *schema;
};

static struct preview open_preview(const struct settings *s)
{
    struct preview p = {0};
    struct error ignored;
    if (raw_columns_read(&s->data, &s->data.train, &p.columns, &ignored) != ST_OK) return (struct preview){0};
    if (schema_build(s, &p.columns, false, &p.schema, &ignored) != ST_OK) p.schema = NULL;
    return p;
}

static void close_preview(struct preview *p)
{
    schema_destroy(p->schema);
    raw_columns_close(&p->columns);
}

/* ---- the folder ---- */

/* The model's table that a file of another name was probably meant for, or NULL. */
static const char *meant_table(const struct table_folder *f, const struct schema *schema, const char *name)
{
    const char *nearest = nearest_word(name, schema->table_names, schema->n_tables);
    return nearest && !table_folder_find(f, nearest) ? nearest : NULL;
}

static enum status refuse_name(const struct table_file *file, const char *meant, const struct schema *schema,
                               struct error *err)
{
    error_set(err, ST_MISMATCH, "%s: the model has no table '%s'", file->path, file->table);
    if (meant)
        return error_hint(err, ST_MISMATCH, "did you mean '%s'? Rename the file, or add table/%s to hot_start.exclude",
                          meant, file->table);
    return error_hint(err, ST_MISMATCH, "name each file after its table, as in %s.parquet",
                      schema->n_tables ? schema->table_names[0] : "user_id");
}

/* Refuses a file TABLE.txt or TABLE.json for a table that has no other file. Many folders have files with these
 * endings, so only the name of a table marks one as vectors. */
static enum status refuse_text_files(const struct table_folder *f, const struct schema *schema, struct error *err)
{
    static const char *const endings[] = {".txt", ".json"};
    const struct settings *s = schema->settings;
    enum status st = ST_OK;
    for (size_t t = 0; t < schema->n_tables; t++) {
        const char *table = schema->table_names[t];
        if (table_folder_find(f, table) || vector_files_is_excluded(&s->hot_start, table)) continue;
        for (size_t i = 0; st == ST_OK && i < sizeof endings / sizeof *endings; i++) {
            struct buffer path = {0};
            table_folder_put_stem(s->hot_start.from, table, &path);
            buffer_puts(&path, endings[i]);
            if (!path.failed && file_exists(path.text)) st = table_folder_refuse_format(path.text, err);
            buffer_close(&path);
        }
    }
    return st;
}

/* Checks the files' names against the model's tables. A folder may have more tables than the model, but a misnamed
 * file would leave a table untrained. */
static enum status check_names(const struct table_folder *f, const struct schema *schema, struct error *err)
{
    const struct settings *s = schema->settings;
    const char *foreign = f->foreign.table;
    bool fits_any = false;
    if (foreign && id_rule_table(schema, foreign) != SIZE_MAX && !table_folder_find(f, foreign))
        return table_folder_refuse_format(f->foreign.path, err);
    if (s->hot_start.rename.n) return ST_OK;
    TRY(refuse_text_files(f, schema, err));
    for (const struct table_file *file = f->files; file < f->files + f->n; file++) {
        const bool fits = id_rule_table(schema, file->table) != SIZE_MAX;
        const bool is_excluded = vector_files_is_excluded(&s->hot_start, file->table);
        const char *meant = fits || is_excluded ? NULL : meant_table(f, schema, file->table);
        if (meant) return refuse_name(file, meant, schema, err);
        fits_any |= fits;
    }
    return fits_any ? ST_OK : refuse_name(f->files, NULL, schema, err);
}

/* Drops the rows of excluded tables. Their files may be private, and do not close the run directory (private_logs.h).
 * The tables stay, so that hot_start.exclude matches them. */
static void empty_excluded(struct table_folder *f, const struct hot_start_cfg *h)
{
    for (struct keyed_rows *rows = f->rows; rows < f->rows + f->n_rows; rows++) {
        if (!vector_files_is_unused(h, rows->name)) continue;
        const struct keyed_rows empty = {.name = rows->name, .dim = rows->dim};
        keyed_rows_close(rows);
        *rows = empty;
    }
}

/* Reads the listed files into a checkpoint, which replaces all that `folder` has. `schema` and `h` may be NULL. */
static enum status write_checkpoint(struct table_folder *f, const struct schema *schema, const struct hot_start_cfg *h,
                                    const char *folder, char **path, struct error *err)
{
    char digest[TABLE_FOLDER_DIGEST];
    table_folder_digest(f, digest);
    TRY(table_folder_read(f, schema, err));
    if (h) empty_excluded(f, h);
    TRY(file_remove_tree(folder, err));
    const struct ckpt_import spec = {
        .tables = f->rows, .n_tables = f->n_rows, .run_dir = folder, .build = MTPS_BUILD_ID, .data_digest = digest};
    return ckpt_import(&spec, path, err);
}

static enum status import(const struct settings *s, const struct schema *schema, struct table_folder *f,
                          struct hot_start *h, struct error *err)
{
    char folder[PATH_MAX];
    TRY(table_folder_list(s->hot_start.from, f, err));
    if (schema) TRY(check_names(f, schema, err));
    if (h->in_run_dir)
        hot_start_fetched_folder(s->run_dir, folder);
    else
        TRY(fetch_scratch_path("vectors", folder, err));
    TRY(write_checkpoint(f, schema, &s->hot_start, folder, &h->path, err));
    log_line(s->split_by ? LOG_DETAIL : LOG_INFO, "hot", "read the vectors of %zu table%s from %s", f->n_rows,
             f->n_rows == 1 ? "" : "s", s->hot_start.from);
    return ckpt_open(h->path, false, &h->ckpt, err);
}

bool vector_start_is(const char *from)
{
    struct ckpt *c = NULL;
    struct error ignored;
    if (table_folder_is(from)) return true;
    if (!file_exists(from) || ckpt_peek_state(from, &c, &ignored) != ST_OK) return false;
    const bool is = hot_is_imported(c);
    ckpt_close(c);
    return is;
}

/* Finds the checkpoint that hot_start.from names, when that is not a folder of importable vector files. If the
 * folder has no checkpoint, but has files named after embedding tables, such as TABLE.txt, the error explains that
 * vectors cannot be read from that format. */
static enum status find_checkpoint(const struct settings *s, bool hashes, struct hot_start *h, struct error *err)
{
    const enum status st = hot_start_find(s, hashes, h, err);
    if (st != ST_NOINPUT || !s->hot_start.from || !file_is_dir(s->hot_start.from)) return st;
    struct preview model = open_preview(s);
    const enum status refusal = model.schema ? refuse_text_files(&(struct table_folder){0}, model.schema, err) : ST_OK;
    close_preview(&model);
    return refusal == ST_OK ? st : refusal;
}

enum status vector_start_find(const struct settings *s, bool hashes, struct hot_start *h, struct error *err)
{
    if (s->pretrain.settings || !s->hot_start.from || !table_folder_is(s->hot_start.from))
        return find_checkpoint(s, hashes, h, err);
    struct preview model = open_preview(s);
    struct table_folder folder = {0};
    const enum status st = import(s, model.schema, &folder, h, err);
    table_folder_close(&folder);
    close_preview(&model);
    return st;
}

const char *vector_start_as_run(const char *from, char folder[PATH_MAX])
{
    struct table_folder f = {0};
    struct error ignored;
    char name[32];
    char *path = NULL;
    if (!table_folder_is(from)) return from;
    snprintf(name, sizeof name, "vectors-%016" PRIx64, hash_bytes(from, strlen(from), 0));
    if (fetch_scratch_path(name, folder, &ignored) != ST_OK) return from;
    if (file_exists(folder)) return folder;
    enum status st = table_folder_list(from, &f, &ignored);
    if (st == ST_OK) st = write_checkpoint(&f, NULL, NULL, folder, &path, &ignored);
    mem_free(path);
    table_folder_close(&f);
    return st == ST_OK ? folder : from;
}

bool vector_start_has_changed(const char *run_dir, const char *from)
{
    struct table_folder folder = {0};
    struct error ignored;
    char digest[TABLE_FOLDER_DIGEST];
    json_t *plan = hot_source_read_plan(run_dir);
    const char *then = json_string_value(json_object_get(plan, "vectors"));
    const bool can_tell = then && table_folder_list(from, &folder, &ignored) == ST_OK;
    if (can_tell) table_folder_digest(&folder, digest);
    const bool has_changed = can_tell && strcmp(then, digest) != 0;
    table_folder_close(&folder);
    json_decref(plan);
    return has_changed;
}

/* ---- dims ---- */

static bool has_free_dim(const struct settings *s, const struct schema *schema, size_t table)
{
    return !schema->tables[table]->vectors.text && !dims_is_written(s, schema->table_names[table]);
}

/* Returns the dim that an embedding table must get to fit its imported vectors, or 0 if its dim needs no change. */
static size_t wanted_dim(const struct settings *s, const struct schema *schema, struct ckpt *source, size_t table)
{
    const char *name = schema->table_names[table];
    const size_t members = s->model.members > 1 ? s->model.members : 1;
    const size_t dim = schema->tables[table]->dim;
    if (!hot_is_imported(source) && !ckpt_table_is_imported(source, name)) return 0;
    if (vector_files_is_excluded(&s->hot_start, name) || !has_free_dim(s, schema, table)) return 0;
    for (size_t i = 0; i < ckpt_n_tables(source); i++) {
        const struct ckpt_table *t = ckpt_table(source, i);
        if (strcmp(t->name, name) != 0 || t->dim == dim || t->dim == dim * members) continue;
        return hot_is_imported(source) || t->dim % members ? t->dim : t->dim / members;
    }
    return 0;
}

static bool can_be_built(const struct settings *s)
{
    struct preview p = open_preview(s);
    struct model_tables *tables = NULL;
    struct error ignored;
    const bool can = p.schema && model_tables_make(s, p.schema, &tables, &ignored) == ST_OK;
    if (can) model_tables_destroy(tables);
    close_preview(&p);
    return can;
}

static enum status take_dims(struct settings *s, const struct schema *schema, struct ckpt *source,
                             struct table_dim *dims, struct error *err)
{
    size_t n = 0;
    /* The end of `dims`, from this index on, lists the tables that have no imported vectors, but must change their
     * dim too if the model needs equal dims. */
    size_t others = schema->n_tables;
    for (size_t t = 0; t < schema->n_tables; t++) {
        const struct table_dim d = {schema->table_names[t], wanted_dim(s, schema, source, t)};
        if (d.dim)
            dims[n++] = d;
        else if (has_free_dim(s, schema, t) && schema->tables[t]->dim == s->tables[0].dim)
            dims[--others] = d;
    }
    if (!n) return ST_OK;
    for (size_t i = 0; i < n; i++)
        log_line(s->split_by ? LOG_DETAIL : LOG_INFO, "hot", "table %s gets dim %zu from its vectors", dims[i].table,
                 dims[i].dim);
    TRY(dims_write(s, dims, n, err));
    if (others == schema->n_tables || can_be_built(s)) return ST_OK;
    for (size_t i = others; i < schema->n_tables; i++) dims[i].dim = dims[0].dim;
    log_line(s->split_by ? LOG_DETAIL : LOG_INFO, "hot",
             "the model needs equal dims, so the other tables get dim %zu too", dims[0].dim);
    return dims_write(s, dims + others, schema->n_tables - others, err);
}

bool vector_start_has_imported_table(struct ckpt *c)
{
    bool has = hot_is_imported(c);
    for (size_t i = 0; !has && i < ckpt_n_tables(c); i++) has = ckpt_table_is_imported(c, ckpt_table(c, i)->name);
    return has;
}

enum status vector_start_take_dims(struct settings *s, struct ckpt *source, struct error *err)
{
    if (!dims_may_follow_source(s)) return ST_OK;
    TRY(ckpt_read_state(source, err));
    if (!vector_start_has_imported_table(source)) return ST_OK;
    struct preview model = open_preview(s);
    struct table_dim *dims = model.schema ? mem_array(model.schema->n_tables, sizeof *dims) : NULL;
    enum status st = ST_OK;
    if (model.schema) st = dims ? take_dims(s, model.schema, source, dims, err) : mem_error(err, "dims", sizeof *dims);
    mem_free(dims);
    close_preview(&model);
    return st;
}
