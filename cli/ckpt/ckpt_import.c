/* mtps ckpt import: a file or a folder of vectors becomes a checkpoint. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "cli/ckpt/ckpt_table.h"
#include "cli/ckpt/table_ids.h"
#include "cli/ckpt/table_origin.h"
#include "cli/job/place.h"
#include "cli/job/vectors/table_folder.h"
#include "common/base/log.h"
#include "common/base/text/nearest.h"
#include "worker/ckpt/ckpt_import.h"
#include "worker/erase/erasure.h"

struct importing {
    const struct ckpt_table_args *args;
    const char *vectors, *base; /* paths; the base checkpoint may be NULL */
    struct table_folder folder;
    size_t members;
};

static enum status refuse_missing(const char *what, struct error *err)
{
    error_set(err, ST_USAGE, "ckpt import: %s is missing", what);
    return error_hint(err, ST_USAGE, "usage: mtps ckpt import VECTORS [PATH] -o RUN");
}

static bool is_name(const char *name)
{
    for (const char *c = name; *c; c++)
        if (*c == '/' || (unsigned char)*c < ' ') return false;
    return *name && strlen(name) <= 255;
}

/* Lists the files to import. For one file, --table names its embedding table. For a folder, it chooses one of the
 * files. */
static enum status list_files(struct importing *g, struct error *err)
{
    const char *table = g->args->table;
    struct table_folder *f = &g->folder;
    if (!table) return table_folder_list(g->vectors, f, err);
    if (file_is_dir(g->vectors)) {
        TRY(table_folder_list(g->vectors, f, err));
        const struct table_file *chosen = table_folder_find(f, table);
        f->files[0] = chosen ? *chosen : (struct table_file){table, g->vectors};
        const bool are_parts = !strncmp(f->files[f->n - 1].table, "part", strlen("part"));
        f->n = 1;
        if (chosen) return ST_OK;
        if (!are_parts) return error_set(err, ST_NOINPUT, "%s has no file of table '%s'", g->vectors, table);
    } else {
        TRY(table_folder_add(f, (struct table_file){table, g->vectors}, err));
    }
    if (is_name(table)) return ST_OK;
    return error_set(err, ST_USAGE,
                     "--table: '%s' is not a valid name: use 1 to 255 characters, without '/' or control characters",
                     table);
}

/* Checks that the model has the file's table. Without -c it only warns, since the next run may add the feature. */
static enum status check_table(const struct importing *g, const struct schema *schema, const struct table_file *file,
                               struct error *err)
{
    const char *config = g->args->common->config;
    char advice[320] = "a table has its feature's name, unless the feature sets `table`";
    if (!schema || id_rule_table(schema, file->table) != SIZE_MAX) return ST_OK;
    const char *nearest = nearest_word(file->table, schema->table_names, schema->n_tables);
    if (nearest) snprintf(advice, sizeof advice, "did you mean '%s'?", nearest);
    if (!config) {
        log_line(LOG_WARN, "ckpt", "the model of %s has no table '%s', so only a new feature can use these vectors; %s",
                 g->base, file->table, advice);
        return ST_OK;
    }
    error_set(err, ST_USAGE, "%s: the model of %s has no table '%s'", file->path, config, file->table);
    return error_hint(err, ST_USAGE, "%s", advice);
}

/* Reads the vectors, and parses their ids as the model's training does. */
static enum status read_rows(struct importing *g, struct ckpt *base, struct error *err)
{
    struct table_model m;
    enum status st = table_model_open(g->args->common, base, &m, err);
    for (size_t i = 0; st == ST_OK && i < g->folder.n; i++) st = check_table(g, m.schema, &g->folder.files[i], err);
    if (st == ST_OK) st = table_folder_read(&g->folder, m.schema, err);
    g->members = m.schema ? m.settings->model.members : 1;
    table_model_close(&m);
    return st;
}

static json_t *describe(const struct keyed_rows *t)
{
    return json_pack("{s:s, s:I, s:I}", "table", t->name, "rows", (json_int_t)t->n_rows, "dim", (json_int_t)t->dim);
}

static enum status print_result(const struct importing *g, const char *path, struct error *err)
{
    const struct keyed_rows *end = g->folder.rows + g->folder.n_rows;
    size_t n_respelt = 0;
    for (const struct keyed_rows *t = g->folder.rows; t < end; t++) n_respelt += t->n_places - t->n_rows;
    if (n_respelt)
        log_line(LOG_INFO, "ckpt",
                 "%zu ids are stored both as written and normalized, like 1005.0 and 1005; "
                 "with -c FILE, they are stored only as that model reads them",
                 n_respelt);
    if (!g->args->common->json) {
        for (const struct keyed_rows *t = g->folder.rows; t < end; t++)
            printf("%zu rows of table %s, dim %zu: %s\n", t->n_rows, t->name, t->dim, path);
        return ST_OK;
    }
    json_t *doc = json_pack("{s:s}", "checkpoint", path);
    if (g->args->table) {
        json_object_update_new(doc, describe(g->folder.rows));
    } else {
        json_object_set_new(doc, "tables", json_array());
        for (const struct keyed_rows *t = g->folder.rows; t < end; t++)
            json_array_append_new(json_object_get(doc, "tables"), describe(t));
    }
    return cli_print_json(doc, 0, err);
}

static enum status write_checkpoint(const struct importing *g, struct ckpt *base, char **path, struct error *err)
{
    struct erasure_model model = {0};
    if (base) TRY(ckpt_read_state(base, err));
    enum status st = base && ckpt_erased_ids(base).n ? erasure_model_open(base, &model, err) : ST_OK;
    const struct ckpt_import spec = {.tables = g->folder.rows,
                                     .n_tables = g->folder.n_rows,
                                     .base = base,
                                     .schema = model.schema,
                                     .run_dir = g->args->output,
                                     .build = MTPS_BUILD_ID,
                                     .members = g->members};
    if (st == ST_OK) st = ckpt_import(&spec, path, err);
    erasure_model_close(&model);
    return st;
}

static enum status import_into(void *arg, struct ckpt *base, struct error *err)
{
    struct importing *g = arg;
    char *path = NULL;
    if (!g->folder.rows) TRY(read_rows(g, base, err)); /* a retry with another base checkpoint reuses the vectors */
    TRY(place_create(g->args->output, err));
    TRY(write_checkpoint(g, base, &path, err));
    const struct table_file origin = g->args->table ? g->folder.files[0] : (struct table_file){.path = g->vectors};
    enum status st = table_origin_note(g->args->output, origin, base, err);
    if (st == ST_OK) st = print_result(g, path, err);
    mem_free(path);
    return st;
}

enum status ckpt_table_import(const struct ckpt_table_args *a, struct error *err)
{
    struct importing g = {.args = a, .vectors = a->csv ? a->csv : a->path, .base = a->csv ? a->path : a->second};
    if (!g.vectors) return refuse_missing("the file or folder of the vectors", err);
    if (!a->output) return refuse_missing("-o", err);
    enum status st = list_files(&g, err);
    if (st == ST_OK && g.folder.foreign.path && !a->table)
        log_line(LOG_WARN, "ckpt", "%s is left out, because mtps cannot read its format", g.folder.foreign.path);
    if (st == ST_OK) st = g.base ? ckpt_use(g.base, cli_warn, import_into, &g, err) : import_into(&g, NULL, err);
    table_folder_close(&g.folder);
    return st;
}
