#include "cli/ckpt/ckpt_table.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "cli/ckpt/table_ids.h"
#include "cli/ckpt/table_origin.h"
#include "cli/cli.h"
#include "cli/job/scoring.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/text/nearest.h"
#include "common/store/output.h"
#include "model/assemble/tables.h"
#include "worker/ckpt/ckpt_import.h"
#include "worker/ckpt/table_dump.h"

enum { MAX_TABLES = 4096 };

static enum status missing(const char *verb, const char *option, struct error *err)
{
    error_set(err, ST_USAGE, "ckpt %s: %s is missing", verb, option);
    return error_hint(err, ST_USAGE, "usage: 'mtps ckpt dump --table T PATH [-o FILE]' or 'mtps "
                                     "ckpt import --table T --csv FILE [PATH] -o RUN'");
}

static enum status find_table(const struct ckpt *c, const char *name, size_t *out,
                              struct error *err)
{
    const char *known[MAX_TABLES];
    size_t n = ckpt_n_tables(c) < MAX_TABLES ? ckpt_n_tables(c) : MAX_TABLES;
    for (*out = 0; *out < ckpt_n_tables(c); ++*out)
        if (!strcmp(ckpt_table(c, *out)->name, name)) return ST_OK;
    for (size_t i = 0; i < n; i++) known[i] = ckpt_table(c, i)->name;
    error_set(err, ST_NOINPUT, "ckpt dump: the checkpoint has no table '%s'", name);
    const char *nearest = nearest_word(name, known, n);
    if (nearest) return error_hint(err, ST_NOINPUT, "did you mean '%s'?", nearest);
    return error_hint(err, ST_NOINPUT, "'mtps ckpt show PATH' lists the tables of a checkpoint");
}

static enum status search_data(struct ckpt_table_args *a, const struct table_model *m, struct ckpt *c, size_t table,
                               struct keyed_ids *out, struct error *err)
{
    if (!a->n_data) {
        if (m->settings)
            TRY(scoring_check_output(a->output, a->common, m->settings, &m->settings->data.train, ckpt_path(c), err));
        const enum status st = table_ids_find(m, NULL, c, table, out, err);
        if (st != ST_NOINPUT) return st;
        return error_hint(err, st, "name the training data with --data FILE, or list the ids with --ids FILE");
    }
    if (m->table == SIZE_MAX) {
        error_set(err, ST_USAGE, "ckpt dump: no feature of the checkpoint's model reads table '%s'", a->table);
        return error_hint(err, ST_USAGE, "list its ids with --ids FILE, or name a model that reads it with -c FILE");
    }
    struct settings of_training = *m->settings;
    of_training.data.eval.files.n = 0;
    const struct source_cfg source = scoring_files(&of_training, a->data, a->n_data, "--data");
    TRY(scoring_check_output(a->output, a->common, m->settings, &source, ckpt_path(c), err));
    return table_ids_find(m, &source, c, table, out, err);
}

static enum status find_ids(struct ckpt_table_args *a, struct ckpt *c, size_t table, struct keyed_ids *out,
                            struct error *err)
{
    struct table_model m;
    enum status st = table_model_open(a->common, c, a->table, &m, err);
    if (st == ST_OK)
        st = a->ids ? keyed_ids_read(a->ids, model_tables_source(a->table), m.rule, out, err)
                    : search_data(a, &m, c, table, out, err);
    table_model_close(&m);
    return st;
}

/* The first column of several is only a guess, and a wrong one if it has no known id. */
static enum status check_first_column(const struct ckpt_table_args *a, size_t n_found, struct error *err)
{
    const char *name = model_tables_source(a->table);
    if (n_found) {
        log_line(LOG_WARN, "ckpt", "%s: no column is named '%s' or 'id', so the first column is used", a->ids, name);
        return ST_OK;
    }
    error_set(err, ST_DATA, "%s:1: expected a column named '%s' or 'id', and found none of the table's ids", a->ids, name);
    return error_hint(err, ST_DATA, "name the column of the ids in a header line, or give one id on each line");
}

static enum status write_with_ids(struct ckpt_table_args *a, struct ckpt *c, size_t table, struct table_dump *out,
                                  struct error *err)
{
    struct keyed_ids list = {0};
    size_t n = 0, n_rows = (size_t)ckpt_table_rows(c, table);
    enum status st = find_ids(a, c, table, &list, err);
    if (st == ST_OK) st = table_dump_ids(out, &list, &n, err);
    if (st == ST_OK && list.column_is_unnamed) st = check_first_column(a, n, err);
    if (st == ST_OK && a->ids && n < list.ids.n)
        log_line(LOG_WARN, "ckpt", "%zu of the %zu ids have no row in table %s", list.ids.n - n, list.ids.n, a->table);
    if (st == ST_OK && !a->ids && n < n_rows)
        log_line(LOG_WARN, "ckpt", "%zu of the %zu rows of table %s are left out, because their ids are not in the "
                 "data; %s", n_rows - n, n_rows, a->table,
                 log_remedy("MORE_IDS", "name more files with --data, or list the ids with --ids"));
    keyed_ids_close(&list);
    return st;
}

static enum status dump(void *arg, struct ckpt *c, struct error *err)
{
    struct ckpt_table_args *a = arg;
    struct table_dump out;
    size_t table;
    TRY(find_table(c, a->table, &table, err));
    if (output_is_stream(a->output)) TRY(ckpt_check_rest(c, err));
    const bool has_ids = a->ids || a->with_ids || a->n_data;
    TRY(table_dump_open(&out, c, table, has_ids, a->dump.form, err));
    enum status st = has_ids ? write_with_ids(a, c, table, &out, err) : table_dump_keys(&out, err);
    if (st == ST_OK) st = ckpt_check_rest(c, err);
    return table_dump_close(&out, st, err);
}

enum status ckpt_table_dump(const struct ckpt_table_args *a, struct error *err)
{
    struct ckpt_table_args own = *a;
    if (!a->table) return missing("dump", "--table", err);
    if (!a->path) return missing("dump", "the path of a checkpoint", err);
    if (!own.output) own.output = "-";
    TRY(output_check(own.output, err));
    if (a->ids && output_is_file(own.output, a->ids))
        return error_set(err, ST_CANTCREATE, "%s: writing it would overwrite the ids; name another file", own.output);
    return ckpt_use(a->path, cli_warn, dump, &own, err);
}

static void print_import(const struct ckpt_table_args *a, const struct table_csv *rows,
                         const char *path)
{
    size_t n = rows->n - rows->n_respelt;
    if (rows->n_respelt)
        log_line(LOG_INFO, "ckpt", "%zu ids are stored both as written and normalized, like 1005.0 and 1005; with "
                 "-c FILE, they are stored only as that model reads them", rows->n_respelt);
    if (!a->common->json) {
        printf("%zu rows of table %s, dim %zu: %s\n", n, a->table, rows->dim, path);
        return;
    }
    json_t *doc = json_pack("{s:s, s:s, s:I, s:I}", "checkpoint", path, "table", a->table, "rows",
                            (json_int_t)n, "dim", (json_int_t)rows->dim);
    cli_print_json(doc, 0, NULL);
}

static bool is_name(const char *name)
{
    size_t n = strlen(name);
    for (const char *c = name; *c; c++)
        if (*c == '/' || (unsigned char)*c < ' ') return false;
    return n > 0 && n <= 255;
}

struct importing {
    const struct ckpt_table_args *args;
    struct table_csv rows;
    size_t members;
};

/* A table that the base lacks may be that of a feature which the next run adds. */
static enum status check_table(const struct ckpt_table_args *a, const struct table_model *m, struct error *err)
{
    char advice[320] = "a table has its feature's name, unless the feature sets `table`";
    if (!m->schema || m->table != SIZE_MAX) return ST_OK;
    const char *nearest = nearest_word(a->table, m->schema->table_names, m->schema->n_tables);
    if (nearest) snprintf(advice, sizeof advice, "did you mean '%s'?", nearest);
    if (!a->common->config) {
        log_line(LOG_WARN, "ckpt", "the model of %s has no table '%s', so only a new feature can use these vectors; %s",
                 a->path, a->table, advice);
        return ST_OK;
    }
    error_set(err, ST_USAGE, "--table: the model of %s has no table '%s'", a->common->config, a->table);
    return error_hint(err, ST_USAGE, "%s", advice);
}

/* Ids are read as the model's training reads them. */
static enum status read_rows(struct importing *g, struct ckpt *base, struct error *err)
{
    struct table_model m;
    enum status st = table_model_open(g->args->common, base, g->args->table, &m, err);
    if (st == ST_OK) st = check_table(g->args, &m, err);
    if (st == ST_OK) st = table_csv_read(g->args->csv, m.schema ? &m.rule : NULL, &g->rows, err);
    g->members = m.schema ? m.settings->model.members : 1;
    table_model_close(&m);
    return st;
}

static enum status import_into(void *arg, struct ckpt *base, struct error *err)
{
    struct importing *g = arg;
    if (!g->rows.dim) TRY(read_rows(g, base, err)); /* once, also if the base is replaced */
    const struct ckpt_import spec = {g->args->table, &g->rows, base, g->args->output, MTPS_BUILD_ID, g->members};
    char *path;
    TRY(ckpt_import(&spec, &path, err));
    const enum status st = table_origin_note(g->args->output, g->args->csv, base, err);
    if (st == ST_OK) print_import(g->args, &g->rows, path);
    mem_free(path);
    return st;
}

enum status ckpt_table_import(const struct ckpt_table_args *a, struct error *err)
{
    struct importing g = {.args = a};
    if (!a->table) return missing("import", "--table", err);
    if (!a->csv) return missing("import", "--csv", err);
    if (!a->output) return missing("import", "-o", err);
    if (!is_name(a->table)) return error_set(err, ST_USAGE,
                                             "--table: '%s' is not a valid name: use 1 to 255 "
                                             "characters, without '/' or control characters", a->table);
    enum status st = a->path ? ckpt_use(a->path, cli_warn, import_into, &g, err) : import_into(&g, NULL, err);
    table_csv_close(&g.rows);
    return st;
}
