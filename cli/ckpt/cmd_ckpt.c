/* mtps ckpt: look at checkpoints, take rows out and in. Without MPI. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/ckpt/ckpt_diff.h"
#include "cli/ckpt/ckpt_table.h"
#include "cli/job/stored/run_home.h"
#include "common/base/mem.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/base/text/shell_quote.h"
#include "common/store/ckpt/ckpt.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "common/store/ckpt/ckpt_shapes.h"
#include "common/store/mirror/fetch.h"
#include "common/store/unfinished_run.h"

struct args {
    struct common_args common;
    const char *verb, *path, *second; /* diff and import have two paths */
    struct ckpt_table_args table; /* dump, import */
};

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    const bool has_two_paths = a->verb && (!strcmp(a->verb, "diff") || (!strcmp(a->verb, "import") && !a->table.csv));
    if (a->second && !has_two_paths) return cli_refuse(p, "unexpected argument '%s'", a->second);
    bool reads_data = a->table.with_ids || a->table.n_data;
    if ((a->table.ids || reads_data) && a->verb && strcmp(a->verb, "dump") != 0)
        return cli_refuse(p, "--ids, --with-ids and --data apply only to dump");
    if (a->table.ids && a->table.n_data) return cli_refuse(p, "give only one of --ids and --data");
    a->table.dump.form.path = a->table.output;
    return a->verb && !strcmp(a->verb, "dump") ? output_options_check(p, &a->table.dump) : ST_OK;
}

/* A second value would replace the first, whose vectors would then be missing from the result. */
static enum status store_once(struct cli_parser *p, const char *option, const char **field, const char *value)
{
    if (*field)
        return cli_refuse(p, "%s: given twice; for several tables, dump into a folder or import one", option);
    *field = value;
    return ST_OK;
}

static enum status read_table(struct cli_parser *p, char *value)
{
    return store_once(p, "--table", &((struct args *)p->args)->table.table, value);
}

static enum status read_csv(struct cli_parser *p, char *value)
{
    return store_once(p, "--csv", &((struct args *)p->args)->table.csv, value);
}

static const struct cli_option options[] = {
    {"table", 't', "T", AS_CUSTOM(read_table), .help = "dump, import: name of the embedding table (default: all tables, as a folder)"},
    {"with-ids", AS_FLAG(table.with_ids), .help = "dump: write ids in place of keys, and find them in the training data"},
    NO_ESCAPE_FORMULAS_OPTION(table.dump),
    {"data", 0, "FILE", AS_LIST(table.data, table.n_data, "files"), .address = true,
     .help = "dump: find the ids in this file, folder or pattern instead; may be repeated"},
    {"ids", 0, "FILE", AS_TEXT(table.ids), .help = "dump: write only the ids in this CSV file, in its order"},
    {"csv", 'F', "FILE", AS_CUSTOM(read_csv),
     .help = "import: another way to name VECTORS"},
    {"output", 'o', "PATH", AS_TEXT(table.output),
     .help = "dump: folder for a file TABLE.parquet of each table, or file to write, " OUTPUT_FORMATS_HELP " (default: CSV on standard output); "
             "import, merge: run directory for the new checkpoint"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(verb)}, {AS_TEXT(path), .address = true},
                   {AS_TEXT(second), .address = true}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "ls DIR\nshow PATH\nverify PATH\ndigest PATH\ndiff PATH PATH\nmerge PATH -o RUN\ndump PATH -o FOLDER/\n"
             "dump PATH --table T\nimport VECTORS [PATH] -o RUN",
    .about = "Inspect checkpoints, and export or import embedding tables. PATH is a "
             "checkpoint or a run directory. A run directory means its best checkpoint if it has one, "
             "otherwise its newest. DIR is a run directory or its checkpoints folder.\v"
             "ls      list the checkpoints with their step, rows, size, base checkpoint (if incremental) "
             "and any damage\n"
             "show    print the tables, tensors and files of a checkpoint\n"
             "verify  read and check a whole checkpoint, or all checkpoints of a run directory; exits with "
             "66 on damage. Unlike ls and show, it always finds damage inside large files\n"
             "digest  print a hash of the contents that does not depend on the number of servers\n"
             "diff    compare two checkpoints: added, removed and changed embedding rows, the largest "
             "changes, and changed tensors\n"
             "merge   combine an incremental checkpoint and its bases into one full checkpoint in a new run "
             "directory\n"
             "dump    write the rows of one or all tables: key or id, count, last_step, weights\n"
             "import  write a new checkpoint with the tables of VECTORS and everything else from PATH. VECTORS is a folder "
             "of files such as TABLE.parquet, or one file, with the columns id and vector, or id, w0, w1 and so on; "
             "-c checks them against that model\n\n"
             "Examples:\n"
             "  mtps ckpt ls runs/my\n"
             "  mtps ckpt verify runs/my"};

static uint64_t total_bytes(const struct ckpt *c)
{
    uint64_t n = 0;
    for (size_t i = 0; i < ckpt_n_files(c); i++) n += ckpt_file(c, i)->bytes;
    return n;
}

static enum status print_json(json_t *doc, struct error *err)
{
    return cli_print_json(doc, JSON_REAL_PRECISION(17), err);
}

static json_t *number(uint64_t v)
{
    return json_integer((json_int_t)v);
}

/* ---- ls ---- */

static enum status folder_of(const char *path, char *out, size_t size, struct error *err)
{
    int n = snprintf(out, size, "%s/checkpoints", path);
    if (n < 0 || (size_t)n >= size)
        return error_set(err, ST_NOINPUT, "%s: the path is too long", path);
    if (!file_is_dir(out)) snprintf(out, size, "%s", path);
    if (file_is_dir(out)) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: no such folder", path);
}

/* One line, or one object added to the list. */
static void list_one(const char *dir, const char *name, json_t *list)
{
    char path[4096 + 300];
    struct error why = {0};
    struct ckpt *c = NULL;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    bool ok = ckpt_open(path, false, &c, &why) == ST_OK;
    uint64_t rows = ok ? ckpt_count_rows(c).rows : 0, bytes = ok ? total_bytes(c) : 0;
    if (list) {
        json_t *o = json_pack("{s:s, s:b}", "path", path, "valid", ok);
        if (ok) {
            json_object_set_new(o, "step", number(ckpt_meta(c)->step));
            json_object_set_new(o, "rows", number(rows));
            json_object_set_new(o, "bytes", number(bytes));
            if (ckpt_base(c)) json_object_set_new(o, "base", json_string(ckpt_meta(c)->base));
        } else {
            json_object_set_new(o, "error", json_string(why.text));
        }
        json_array_append_new(list, o);
    } else if (ok) {
        const char *base = ckpt_meta(c)->base;
        printf("%-20s  step %-12" PRIu64 "  %12" PRIu64 " rows  %14" PRIu64 " bytes%s%s\n", name,
               ckpt_meta(c)->step, rows, bytes, base ? "  since " : "", base ? base : "");
    } else {
        printf("%-20s  not usable: %s\n", name, why.text);
    }
    ckpt_close(c);
}

/* PATH where a folder of checkpoints is asked for. */
static enum status holds_none(const char *path, struct error *err)
{
    if (!ckpt_is(path)) return error_set(err, ST_NOINPUT, "%s: contains no checkpoint", path);
    error_set(err, ST_NOINPUT, "%s: this is a single checkpoint; expected a run directory or a "
                               "folder of checkpoints", path);
    return error_hint(err, ST_NOINPUT, "`mtps ckpt show %s` describes it", shell_word(path).text);
}

static enum status run_ls(const struct args *a, struct error *err)
{
    char dir[4096];
    const char **names;
    size_t n, n_seen = 0;
    TRY(folder_of(a->path, dir, sizeof dir, err));
    TRY(file_list(dir, &names, &n, err));
    json_t *list = a->common.json ? json_array() : NULL;
    for (size_t i = 0; i < n; i++)
        if (!strncmp(names[i], "step-", 5)) {
            list_one(dir, names[i], list);
            n_seen++;
        }
    mem_free(names);
    struct error none;
    if (!n_seen && holds_none(dir, &none) != ST_OK) cli_warn(NULL, none.text); /* no error: a run may have none yet */
    return list ? print_json(list, err) : ST_OK;
}

/* ---- show ---- */

static json_t *tables_json(const struct ckpt *c)
{
    json_t *list = json_array();
    for (size_t t = 0; t < ckpt_n_tables(c); t++) {
        const struct ckpt_table *table = ckpt_table(c, t);
        json_t *slots = json_array();
        for (size_t i = 0; i < table->n_slots; i++)
            json_array_append_new(slots, json_string(table->slot_name[i]));
        json_array_append_new(list,
                              json_pack("{s:s, s:o, s:o, s:o}", "name", table->name,
                                        "dim", number(table->dim), "rows",
                                        number(ckpt_table_rows(c, t)), "slots", slots));
    }
    return list;
}

static json_t *tensors_json(const struct ckpt *c)
{
    json_t *list = json_array();
    for (size_t i = 0; i < ckpt_n_tensors(c); i++) {
        struct named_array a = ckpt_tensor_shape(c, i);
        json_array_append_new(list, json_pack("{s:s, s:[o, o]}", "name", a.name, "shape",
                                              number(a.rows), number(a.cols)));
    }
    return list;
}

static json_t *files_json(const struct ckpt *c)
{
    json_t *list = json_array();
    for (size_t i = 0; i < ckpt_n_files(c); i++) {
        const struct ckpt_file_info *f = ckpt_file(c, i);
        json_array_append_new(list, json_pack("{s:s, s:o, s:o, s:s}", "name", f->name,
                                              "bytes", number(f->bytes), "rows",
                                              number(f->rows), "sha256", f->sha256));
    }
    return list;
}

/* That of an incremental checkpoint takes reading it and its bases: `digest` does. */
static enum status known_digest(struct ckpt *c, char hex[33], struct error *err)
{
    struct digest d;
    hex[0] = '\0';
    if (ckpt_base(c)) return ST_OK;
    TRY(ckpt_digest(c, &d, err));
    digest_hex(&d, hex);
    return ST_OK;
}

static json_t *bases_json(const struct ckpt *c)
{
    json_t *list = json_array();
    for (const struct ckpt *b = ckpt_base(c); b; b = ckpt_base(b))
        json_array_append_new(list, json_string(ckpt_path(b)));
    return list;
}

static json_t *show_json(const struct ckpt *c, const char *path, const char *digest)
{
    const struct ckpt_meta *m = ckpt_meta(c);
    char seed[24];
    snprintf(seed, sizeof seed, "%" PRIu64, m->seed);
    json_t *slots = json_array();
    for (size_t i = 0; i < ckpt_n_slots(c); i++)
        json_array_append_new(slots, json_string(ckpt_slot(c, i)));
    return json_pack("{s:s, s:o, s:o, s:f, s:s, s:o, s:o, s:o, s:s, s:s, s:s, s:o, s:o, s:o, "
                     "s:o, s:o, s:o, s:o*, s:s}",
                     "path", path, "step", number(m->step), "updates", number(m->updates),
                     "epoch", m->epoch, "seed", seed, "lanes", number(m->lanes),
                     "batch_size", number(m->batch_size), "attempt", number(m->attempt),
                     "run_uuid", m->run_uuid, "build", m->build, "data_digest",
                     m->data_digest, "digest", *digest ? json_string(digest) : json_null(), "bases",
                     bases_json(c), "tables", tables_json(c), "tensors",
                     tensors_json(c), "dense_slots", slots, "files", files_json(c),
                     "shapes", m->shapes ? ckpt_shapes_json(m->shapes) : NULL, "config", m->config);
}

static void print_tables(const struct ckpt *c)
{
    for (size_t t = 0; t < ckpt_n_tables(c); t++) {
        const struct ckpt_table *table = ckpt_table(c, t);
        if (!table->dim) {
            printf("ids     %-32s %" PRIu64 "\n", table->name, ckpt_table_rows(c, t));
            continue;
        }
        printf("table   %-32s dim %-5zu rows %-12" PRIu64 " slots", table->name,
               table->dim, ckpt_table_rows(c, t));
        for (size_t i = 0; i < table->n_slots; i++) printf(" %s", table->slot_name[i]);
        puts(table->n_slots ? "" : " none");
    }
}

static void print_summary(const struct ckpt *c, const char *path, const char *digest)
{
    const struct ckpt_meta *m = ckpt_meta(c);
    printf("checkpoint %s\n", path);
    printf("step %" PRIu64 "  updates %" PRIu64 "  epoch %g  seed %" PRIu64
           "  lanes %" PRIu64 "  batch_size %" PRIu64 "\n",
           m->step, m->updates, m->epoch, m->seed, m->lanes, m->batch_size);
    for (size_t i = 0; m->shapes && i <= m->shapes->n_earlier; i++) {
        const struct step_shape *s = i < m->shapes->n_earlier ? &m->shapes->earlier[i] : &m->shapes->now;
        printf("from step %" PRIu64 ": %s\n", s->first_step, ckpt_shape_text(s).text);
    }
    printf("run %s  attempt %" PRIu64 "  build %s\n", m->run_uuid, m->attempt, m->build);
    if (*digest) printf("digest %s\n", digest);
    for (const struct ckpt *b = ckpt_base(c); b; b = ckpt_base(b)) printf("base %s\n", ckpt_path(b));
    print_tables(c);
    for (size_t i = 0; i < ckpt_n_tensors(c); i++) {
        struct named_array a = ckpt_tensor_shape(c, i);
        printf("tensor  %-32s [%zu, %zu]\n", a.name, a.rows, a.cols);
    }
    printf("optimizer slots of the tensors:");
    for (size_t i = 0; i < ckpt_n_slots(c); i++) printf(" %s", ckpt_slot(c, i));
    puts(ckpt_n_slots(c) ? "" : " none");
    for (size_t i = 0; i < ckpt_n_files(c); i++) {
        const struct ckpt_file_info *f = ckpt_file(c, i);
        printf("file    %-32s %14" PRIu64 " bytes %12" PRIu64 " rows\n", f->name,
               f->bytes, f->rows);
    }
}

static enum status show(const struct args *a, struct ckpt *c, const char *path,
                        struct error *err)
{
    char digest[33];
    TRY(known_digest(c, digest, err));
    if (a->common.json) return print_json(show_json(c, path, digest), err);
    print_summary(c, path, digest);
    return ST_OK;
}

/* ---- digest, verify ---- */

static enum status print_digest(void *arg, struct ckpt *c, struct error *err)
{
    const struct args *a = arg;
    struct digest d;
    char hex[33];
    struct ckpt_counts n = ckpt_count_rows(c);
    TRY(ckpt_digest(c, &d, err));
    TRY(ckpt_check_rest(c, err));
    digest_hex(&d, hex);
    if (a->common.json)
        return print_json(json_pack("{s:s, s:o, s:o, s:o}", "digest", hex, "rows",
                                    number(n.rows), "waiting", number(n.waiting), "step",
                                    number(ckpt_meta(c)->step)),
                          err);
    puts(hex);
    return ST_OK;
}

static json_t *verified_json(const struct ckpt *c, const char *path)
{
    return json_pack("{s:s, s:b, s:o, s:o, s:o}", "path", path, "valid", 1, "step",
                     number(ckpt_meta(c)->step), "rows", number(ckpt_count_rows(c).rows), "bytes",
                     number(total_bytes(c)));
}

static void print_valid(const struct ckpt *c, const char *path)
{
    printf("%s: valid, step %" PRIu64 ", %" PRIu64 " rows, %" PRIu64 " bytes\n", path,
           ckpt_meta(c)->step, ckpt_count_rows(c).rows, total_bytes(c));
}

static enum status print_verified(const struct args *a, struct ckpt *c,
                                  const char *path, struct error *err)
{
    if (a->common.json) return print_json(verified_json(c, path), err);
    print_valid(c, path);
    return ST_OK;
}

/* ---- verify a run directory ---- */

/* One line, or one object added to the list. A failure that is not the file's ends it. */
static enum status verify_one(const char *path, json_t *list, struct error *err)
{
    struct ckpt *c;
    enum status st = ckpt_verify_one(path, err); /* its bases have their turn */
    if (st == ST_OK) st = ckpt_open(path, false, &c, err);
    if (st != ST_OK) {
        if (list)
            json_array_append_new(list, json_pack("{s:s, s:b, s:s}", "path", path, "valid", 0,
                                                  "error", err->text));
        else
            printf("%s: damaged\n", path);
        return st;
    }
    if (list)
        json_array_append_new(list, verified_json(c, path));
    else
        print_valid(c, path);
    ckpt_close(c);
    return ST_OK;
}

/* The first failure is the error; the others are said where they are found. */
static enum status verify_all(const char *dir, json_t *list, struct error *err)
{
    const char **names;
    size_t n, n_seen = 0, n_bad = 0;
    enum status worst = ST_OK;
    TRY(file_list(dir, &names, &n, err));
    for (size_t i = 0; i < n; i++) {
        char path[4096 + 300];
        struct error why;
        if (strncmp(names[i], "step-", 5)) continue;
        snprintf(path, sizeof path, "%s/%s", dir, names[i]);
        n_seen++;
        enum status st = verify_one(path, list, &why);
        if (st != ST_OK && !n_bad++) {
            worst = st;
            *err = why;
        }
    }
    mem_free(names);
    if (!n_seen) return holds_none(dir, err);
    if (n_bad) error_hint(err, worst, "%zu of %zu checkpoints are damaged", n_bad, n_seen);
    return worst;
}

static enum status run_verify(const struct args *a, struct error *err)
{
    char dir[4096];
    TRY(folder_of(a->path, dir, sizeof dir, err));
    json_t *list = a->common.json ? json_array() : NULL;
    enum status st = verify_all(dir, list, err);
    if (!list) return st;
    struct error ignored;
    enum status printed = print_json(json_pack("{s:s, s:b, s:o}", "path", a->path, "valid",
                                               st == ST_OK, "checkpoints", list),
                                     st == ST_OK ? err : &ignored);
    return st == ST_OK ? printed : st;
}

/* show, or verify of one checkpoint. */
static enum status run_on_checkpoint(const struct args *a, bool verify, struct error *err)
{
    char *path;
    struct ckpt *c;
    TRY(ckpt_resolve(a->path, cli_warn, NULL, &path, err));
    enum status st = verify ? ckpt_verify(path, err) : ST_OK;
    if (st == ST_OK) st = ckpt_open(path, false, &c, err);
    if (st == ST_OK) {
        st = verify ? print_verified(a, c, path, err) : show(a, c, path, err);
        ckpt_close(c);
    }
    mem_free(path);
    return st;
}

static const char usage[] = "usage: mtps ckpt ls|show|verify|digest|diff|merge|dump|import PATH";

/* ---- merge ---- */

static enum status merge(void *arg, struct ckpt *c, struct error *err)
{
    const struct args *a = arg;
    char dir[4096], *path = NULL;
    if (!a->table.output) {
        error_set(err, ST_USAGE, "ckpt merge: -o is missing");
        return error_hint(err, ST_USAGE, "usage: mtps ckpt merge PATH -o RUN, where RUN is a run "
                                         "directory without checkpoints");
    }
    privacy_guard_folder(a->table.output);
    int n = snprintf(dir, sizeof dir, "%s/checkpoints", a->table.output);
    if (n < 0 || (size_t)n >= sizeof dir)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", a->table.output);
    bool is_taken;
    if (presence_find_dir(dir, &is_taken, err) != ST_OK) return ST_CANTCREATE;
    if (is_taken) {
        error_set(err, ST_CANTCREATE, "%s: already contains checkpoints", a->table.output);
        return error_hint(err, ST_CANTCREATE, "name another folder with -o");
    }
    enum status st = ckpt_merge(c, dir, &path, err);
    if (st != ST_OK) rmdir(dir); /* it would be in the way of the next try */
    if (st == ST_OK) st = unfinished_run_pass_on(a->path, a->table.output, err);
    if (st == ST_OK) st = run_home_pass_on(a->path, a->table.output, err);
    if (st == ST_OK && a->common.json)
        st = print_json(json_pack("{s:s, s:o}", "checkpoint", path, "rows", number(ckpt_count_rows(c).rows)), err);
    else if (st == ST_OK)
        printf("%" PRIu64 " rows: %s\n", ckpt_count_rows(c).rows, path);
    mem_free(path);
    return st;
}

static enum status run(struct args *a, struct error *err)
{
    static const char *const known[] = {"ls", "show", "verify", "digest", "diff", "merge", "dump", "import"};
    TRY(cli_subcommand("ckpt", a->verb, known, sizeof known / sizeof *known, err));
    struct ckpt_table_args table = a->table;
    table.path = a->path;
    table.second = a->second;
    table.common = &a->common;
    if (!strcmp(a->verb, "dump")) return ckpt_table_dump(&table, err);
    if (!strcmp(a->verb, "import")) return ckpt_table_import(&table, err);
    if (!a->path) {
        error_set(err, ST_USAGE,
                  "ckpt %s: give the path of a checkpoint or run directory", a->verb);
        return error_hint(err, ST_USAGE, "%s", usage);
    }
    static char fetched[PATH_MAX];
    if (!strcmp(a->verb, "ls") || !strcmp(a->verb, "verify")) {
        TRY(fetch_for_reading(a->path, FETCH_ALL, fetched, err));
        a->path = fetched;
    }
    if (!strcmp(a->verb, "ls")) return run_ls(a, err);
    if (!strcmp(a->verb, "merge")) return ckpt_use(a->path, cli_warn, merge, a, err);
    if (!strcmp(a->verb, "digest")) return ckpt_use(a->path, cli_warn, print_digest, a, err);
    if (!strcmp(a->verb, "diff")) {
        if (a->second) return ckpt_diff(a->path, a->second, a->common.json, err);
        return error_set(err, ST_USAGE, "ckpt diff: give the paths of two checkpoints or run directories");
    }
    if (!strcmp(a->verb, "verify") && file_is_dir(a->path) && !ckpt_is(a->path))
        return run_verify(a, err);
    return run_on_checkpoint(a, !strcmp(a->verb, "verify"), err);
}

int cmd_ckpt(int argc, char **argv)
{
    struct args a = {0};
    struct error err = {0};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK) st = run(&a, &err);
    free(a.common.sets);
    return cli_finish(st, &err);
}
