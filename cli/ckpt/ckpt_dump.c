/* mtps ckpt dump: one embedding table as a file, or all of them as a folder. The files get their names only
 * once all of them are written. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "cli/ckpt/ckpt_table.h"
#include "cli/ckpt/id_file.h"
#include "cli/ckpt/table_ids.h"
#include "cli/job/scoring.h"
#include "cli/job/vectors/table_folder.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/text/nearest.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/output.h"
#include "model/assemble/tables.h"
#include "worker/ckpt/table_dump.h"

struct dumping {
    struct ckpt_table_args *args;
    bool to_folder;
    struct ckpt *ckpt;
    struct table_model model;   /* the model that owns the tables; zeroed unless ids are wanted */
    struct source_cfg searched; /* the files in which the ids are sought */
    struct sought_ids *tables;  /* [n] */
    struct table_dump *files;   /* [n] */
    size_t n, n_open;
    bool column_is_unnamed; /* the file of --ids has no header for its ids */
    bool lacks_pyarrow;
    struct buffer path; /* the path of a file in the dump's folder */
    struct arena arena; /* owns `files` and their paths */
};

static bool wants_ids(const struct ckpt_table_args *a)
{
    return a->ids || a->with_ids || a->n_data;
}

/* ---- the tables ---- */

static enum status refuse_table(const struct ckpt *c, const char *name, struct error *err)
{
    const char **known = (const char **)mem_array(ckpt_n_tables(c), sizeof *known);
    for (size_t i = 0; known && i < ckpt_n_tables(c); i++) known[i] = ckpt_table(c, i)->name;
    const char *nearest = known ? nearest_word(name, known, ckpt_n_tables(c)) : NULL;
    mem_free((void *)known);
    error_set(err, ST_NOINPUT, "ckpt dump: the checkpoint has no table '%s'", name);
    if (nearest) return error_hint(err, ST_NOINPUT, "did you mean '%s'?", nearest);
    return error_hint(err, ST_NOINPUT, "'mtps ckpt show PATH' lists the tables of a checkpoint");
}

/* Chooses the embedding tables to dump: the one that --table names, or else all ordinary ones. Those exclude the
 * tables that only count ids for admission, and those that hold copies of another table's rows. */
static enum status choose_tables(struct dumping *d, struct error *err)
{
    const char *name = d->args->table;
    d->tables = mem_zeroed(ckpt_n_tables(d->ckpt), sizeof *d->tables);
    if (!d->tables) return mem_error(err, "tables", ckpt_n_tables(d->ckpt) * sizeof *d->tables);
    for (size_t i = 0; i < ckpt_n_tables(d->ckpt); i++) {
        const struct ckpt_table *t = ckpt_table(d->ckpt, i);
        if (name ? !strcmp(t->name, name) : t->dim && !ckpt_holds_copies(d->ckpt, i)) d->tables[d->n++].table = i;
    }
    if (d->n) return ST_OK;
    return name ? refuse_table(d->ckpt, name, err)
                : error_set(err, ST_NOINPUT, "ckpt dump: the checkpoint has no embedding tables");
}

/* ---- their ids ---- */

static enum status check_output(const struct dumping *d, const char *path, struct error *err)
{
    const struct ckpt_table_args *a = d->args;
    if (a->ids && output_is_file(path, a->ids))
        return error_set(err, ST_CANTCREATE, "%s: writing it would overwrite the ids; name another file", path);
    if (!d->model.settings || a->ids) return output_check(path, err);
    return scoring_check_output(path, a->common, d->model.settings, &d->searched, ckpt_path(d->ckpt), err);
}

static enum status open_model(struct dumping *d, struct error *err)
{
    struct ckpt_table_args *a = d->args;
    TRY(table_model_open(a->common, d->ckpt, &d->model, err));
    if (d->model.settings) d->searched = d->model.settings->data.train;
    if (!a->n_data) return ST_OK;
    const char *table = ckpt_table(d->ckpt, d->tables->table)->name;
    if (!d->model.settings || (a->table && id_rule_table(d->model.schema, table) == SIZE_MAX)) {
        error_set(err, ST_USAGE, "ckpt dump: no feature of the checkpoint's model reads table '%s'", table);
        return error_hint(err, ST_USAGE, "list its ids with --ids FILE, or name a model that reads it with -c FILE");
    }
    struct settings of_training = *d->model.settings;
    of_training.data.eval.files.n = 0;
    d->searched = scoring_files(&of_training, a->data, a->n_data, "--data");
    return ST_OK;
}

static enum status find_ids(struct dumping *d, struct error *err)
{
    const struct ckpt_table_args *a = d->args;
    if (a->ids) {
        struct id_file file = {0};
        const enum status st =
            id_file_read(a->ids, model_tables_source(a->table), id_rule_of(d->model.schema, a->table), &file, err);
        d->tables->ids = file.ids;
        d->column_is_unnamed = file.column_is_unnamed;
        return st;
    }
    const enum status st = table_ids_find(&d->model, a->n_data ? &d->searched : NULL, d->ckpt, d->tables, d->n, err);
    if (st != ST_NOINPUT || a->n_data) return st;
    return error_hint(err, st, "name the training data with --data FILE, or list the ids with --ids FILE");
}

/* Handles a file of --ids in which no header names the column of ids, so that its first column was used. It warns of
 * that guess, or fails if the embedding table has none of that column's values. */
static enum status check_first_column(const struct ckpt_table_args *a, size_t n_found, struct error *err)
{
    const char *name = model_tables_source(a->table);
    if (n_found) {
        log_line(LOG_WARN, "ckpt", "%s: no column is named '%s' or 'id', so the first column is used", a->ids, name);
        return ST_OK;
    }
    error_set(err, ST_DATA, "%s:1: expected a column named '%s' or 'id', and found none of the table's ids", a->ids,
              name);
    return error_hint(err, ST_DATA, "name the column of the ids in a header line, or give one id on each line");
}

static enum status check_ids(const struct dumping *d, const struct table_dump *out, struct error *err)
{
    const struct ckpt_table_args *a = d->args;
    const char *table = ckpt_table(d->ckpt, out->table)->name;
    const size_t n_rows = (size_t)ckpt_table_rows(d->ckpt, out->table);
    if (d->column_is_unnamed) TRY(check_first_column(a, out->n_rows, err));
    if (a->ids && out->n_rows < out->ids->n)
        log_line(LOG_WARN, "ckpt", "%zu of the %zu ids have no row in table %s", out->ids->n - out->n_rows, out->ids->n,
                 table);
    if (!a->ids && out->n_rows < n_rows)
        log_line(LOG_WARN, "ckpt",
                 "%zu of the %zu rows of table %s are left out, because their ids are not in the "
                 "data; %s",
                 n_rows - out->n_rows, n_rows, table,
                 log_remedy("MORE_IDS", "name more files with --data, or list the ids with --ids"));
    return ST_OK;
}

/* ---- the files ---- */

/* Whether the dump must have the keys, because hashing an id does not give its key. That is so for feature crosses
 * and, without the model, for `key: uint64`. */
static bool needs_keys(const struct keyed_ids *ids)
{
    for (size_t i = 0; i < ids->n; i++) {
        const struct text id = keyed_ids_get(ids, i);
        if (hash_id(id.s, id.n) != ids->keys[i]) return true;
    }
    return false;
}

static enum status open_in_folder(struct dumping *d, struct table_dump *out, struct error *err)
{
    struct row_form form = d->args->dump.form;
    buffer_clear(&d->path);
    table_folder_put_stem(d->args->output, ckpt_table(d->ckpt, out->table)->name, &d->path);
    buffer_puts(&d->path, d->lacks_pyarrow ? ".csv" : ".parquet");
    if (d->path.failed) return mem_error(err, "path", d->path.n);
    char *slash = strrchr(d->path.text, '/');
    *slash = '\0';
    TRY(file_mkdirs(d->path.text, err));
    *slash = '/';
    form.path = arena_strdup(&d->arena, d->path.text);
    TRY(arena_status(&d->arena, "path", err));
    form.format = d->lacks_pyarrow ? ROWS_CSV : ROWS_PARQUET;
    form.compression = ROWS_PLAIN;
    TRY(check_output(d, form.path, err));
    const enum status st = table_dump_open(out, form, err);
    if (st != ST_NOINPUT || d->lacks_pyarrow) return st;
    log_line(LOG_INFO, "ckpt", "pyarrow is not installed, so the tables are written as CSV");
    *err = (struct error){0};
    d->lacks_pyarrow = true;
    return open_in_folder(d, out, err);
}

static enum status write_table(struct dumping *d, const struct sought_ids *t, struct error *err)
{
    struct table_dump *out = &d->files[d->n_open];
    *out = (struct table_dump){.ckpt = d->ckpt,
                               .table = t->table,
                               .ids = wants_ids(d->args) ? &t->ids : NULL,
                               .has_keys = d->to_folder && needs_keys(&t->ids),
                               .keeps_order = !d->to_folder || d->args->ids};
    TRY(d->to_folder ? open_in_folder(d, out, err) : table_dump_open(out, d->args->dump.form, err));
    d->n_open++;
    TRY(table_dump_write(out, err));
    if (out->ids) TRY(check_ids(d, out, err));
    return ckpt_check_rest(d->ckpt, err);
}

/* Raises the limit on open files as far as it may, since each table's file stays open until the last is written. */
static void allow_many_files(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

/* Gives all written files their names if st is ST_OK, and otherwise none. Several files cannot be renamed in one step,
 * so the folder has a mark meanwhile, for which its readers refuse it. */
static enum status name_files(struct dumping *d, enum status st, struct error *err)
{
    char mark[PATH_MAX];
    const bool marks = st == ST_OK && !d->args->table;
    snprintf(mark, sizeof mark, "%s/" TABLE_FOLDER_UNFINISHED, d->args->output);
    if (marks) st = file_write_atomic(mark, "", 0, err);
    for (size_t i = 0; i < d->n_open; i++) st = table_dump_close(&d->files[i], st, err);
    return marks && st == ST_OK ? file_remove_tree(mark, err) : st;
}

static void print_files(const struct dumping *d)
{
    for (const struct table_dump *f = d->files; f < d->files + d->n; f++)
        printf("%zu rows of table %s, dim %zu: %s\n", f->n_rows, ckpt_table(d->ckpt, f->table)->name, f->dim,
               f->layout.form.path);
}

/* Warns of tables that an earlier dump has left in the folder, because a hot start would take them too. */
static void warn_of_other_files(const struct dumping *d)
{
    struct table_folder all = {0};
    struct error why;
    if (table_folder_list(d->args->output, &all, &why) != ST_OK)
        log_line(LOG_WARN, "ckpt", "%s", why.text);
    else if (!d->args->table && all.n > d->n)
        log_line(LOG_WARN, "ckpt", "%s also has %zu files of tables that this model lacks", d->args->output,
                 all.n - d->n);
    table_folder_close(&all);
}

static enum status write_tables(struct dumping *d, struct error *err)
{
    TRY(choose_tables(d, err));
    if (!d->to_folder && output_is_stream(d->args->output)) TRY(ckpt_check_rest(d->ckpt, err));
    if (wants_ids(d->args)) TRY(open_model(d, err));
    if (!d->to_folder) TRY(check_output(d, d->args->output, err));
    if (wants_ids(d->args)) TRY(find_ids(d, err));
    ARENA_ARRAY(&d->arena, d->files, d->n);
    enum status st = arena_status(&d->arena, "tables", err);
    allow_many_files();
    for (size_t i = 0; st == ST_OK && i < d->n; i++) st = write_table(d, &d->tables[i], err);
    TRY(name_files(d, st, err));
    if (d->to_folder && !d->args->common->json) print_files(d);
    if (d->to_folder) warn_of_other_files(d);
    return ST_OK;
}

/* Whether the output is a folder. A path without a file extension means a folder only if no table is named. */
static bool names_folder(const struct ckpt_table_args *a)
{
    const char *slash = strrchr(a->output, '/');
    const char *name = slash ? slash + 1 : a->output;
    if (!*a->output || output_is_stdout(a->output)) return false;
    return !*name || file_is_dir(a->output) || (!a->table && !strchr(name, '.'));
}

static enum status dump(void *args, struct ckpt *c, struct error *err)
{
    struct dumping d = {.args = args, .to_folder = names_folder(args), .ckpt = c};
    const enum status st = write_tables(&d, err);
    for (size_t i = 0; i < d.n; i++) keyed_ids_close(&d.tables[i].ids);
    mem_free(d.tables);
    table_model_close(&d.model);
    buffer_close(&d.path);
    arena_close(&d.arena);
    return st;
}

static enum status refuse_missing(const char *what, struct error *err)
{
    error_set(err, ST_USAGE, "ckpt dump: %s is missing", what);
    return error_hint(err, ST_USAGE,
                      "usage: 'mtps ckpt dump PATH -o FOLDER/' or 'mtps ckpt dump PATH --table T [-o FILE]'");
}

enum status ckpt_table_dump(const struct ckpt_table_args *a, struct error *err)
{
    struct ckpt_table_args own = *a;
    if (!own.output) own.output = "-";
    if (!a->table && (a->ids || !names_folder(&own))) return refuse_missing("--table", err);
    if (!a->path) return refuse_missing("the path of a checkpoint", err);
    if (!names_folder(&own)) TRY(output_check(own.output, err));
    return ckpt_use(a->path, cli_warn, dump, &own, err);
}
