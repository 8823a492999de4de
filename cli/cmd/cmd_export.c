/* mtps export: a checkpoint as a bundle that the inference library reads. */
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/cli.h"
#include "cli/compare/compare.h"
#include "cli/config/cancelled_keys.h"
#include "cli/job/stored/run_home.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/scratch.h"
#include "common/base/os/terminal.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "serve/export/export.h"
#include "serve/export/ready_bundle.h"

enum { MAX_SETS = 1024, MAX_FILES = 4096, MAX_SHARED = 4096 };

struct args {
    struct common_args common;
    struct export_spec spec;
    const char *item_files[MAX_FILES], *shared[MAX_SHARED], *sets[MAX_SETS];
    enum { TO_BUNDLE, TO_ONNX, TO_TRITON } to;
    bool without_joins, without_counters, is_scratch, is_ready;
};

#define ITEM_FILES AS_LIST(item_files, spec.n_item_files, "files for --item-vectors"), .address = true

static enum status read_item_file(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (a->spec.n_item_files) return cli_store(p, &(struct cli_option){ITEM_FILES}, value);
    return cli_refuse(p, "unexpected argument '%s': to name item files, put --item-vectors before them", value);
}

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    struct export_spec *s = &a->spec;
    /* In `--item-vectors FILE RUN` the list has taken the run, which is a folder. */
    bool run_is_last = !s->ckpt && s->n_item_files > 1 && file_is_dir(a->item_files[s->n_item_files - 1]);
    if (run_is_last) s->ckpt = a->item_files[--s->n_item_files];
    s->writer = a->is_scratch ? WRITER_SCRATCH : WRITER_EXPORT;
    s->onnx = a->to != TO_BUNDLE;
    s->triton = a->to == TO_TRITON;
    if (s->with_joins && a->without_joins) return cli_refuse(p, "give only one of --with-joins and --without-joins");
    if (s->with_counters && a->without_counters)
        return cli_refuse(p, "give only one of --with-counters and --without-counters");
    s->prefers_side_files = !s->with_joins && !a->without_joins && !s->onnx;
    s->recounts_early_rows = !s->with_counters && !a->without_counters && !s->onnx;
    s->with_joins |= s->prefers_side_files;
    s->with_counters |= s->recounts_early_rows;
    if (s->recount && !s->with_joins) return cli_refuse(p, "--recount requires a bundle with side tables");
    if (s->counters_before && !s->with_counters) return cli_refuse(p, "--counters-before requires a bundle with counters");
    if (!s->ckpt) return cli_refuse(p, "--ckpt is missing: name a checkpoint or a run directory");
    if (!s->dir)
        return cli_refuse(p, "-o is missing: name the output folder, which gets one "
                             "subfolder for each version");
    if (address_is(s->delta_from) && !address_is(s->dir))
        return cli_refuse(p, "--delta-from is an address, so -o must be that address "
                             "too: a delta lies beside its base");
    if (cli_given(p, "onnx-rows") && !s->onnx)
        return cli_refuse(p, "--onnx-rows requires --to onnx or --to triton");
    return ST_OK;
}

static const int row_types[] = {SECTION_F32, SECTION_F16, SECTION_I8};
static const struct cli_option options[] = {
    {"ckpt", 'k', "PATH", AS_TEXT(spec.ckpt), .address = true,
     .help = "checkpoint, run directory (its best checkpoint, otherwise its newest), or comparison (its best run)"},
    {"output", 'o', "DIR", AS_TEXT(spec.dir), .address = true,
     .help = "output folder, or an address such as s3://bucket/models/my; the model is "
             "written to DIR/VERSION"},
    {"to", 0, "bundle|onnx|triton", AS_CHOICE(to),
     .help = "output format (default: bundle); triton writes ONNX and a config.pbtxt, so that DIR is a "
             "model in a Triton repository"},
    {"onnx-rows", 0, "N", AS_WHOLE(spec.onnx_rows, 0, INT64_MAX),
     .help = "with --to onnx: store the embedding tables inside the ONNX file if they have at most N rows "
             "in total, otherwise in separate files (default: 2000000)"},
    {"version", 0, "N", AS_WHOLE(spec.version, 1, INT64_MAX),
     .help = "version number (default: the checkpoint's step, plus the steps of the runs that it "
             "hot-started from; or else the number after the highest one in DIR)"},
    {"accept-repeat", AS_FLAG(spec.accepts_repeat)}, /* for Python's Run.export */
    {"scratch", AS_FLAG(is_scratch)},                /* for Python's Run.model: no server reads the folder */
    {"ready", AS_FLAG(is_ready)},                    /* for Python's Estimator.export: PATH is a bundle's file */
    {"set", 0, "KEY=VALUE", AS_LIST(sets, spec.n_sets, "values for --set"),
     .help = "change a named score, a parameter, retrieve.candidates, retrieve.draw_new or retrieve.keep_seen, "
             "as in ranking.params.a=4 (repeatable)"},
    {"rows", 0, "f32|f16|int8", AS_CHOICE(spec.rows), .codes = row_types,
     .help = "data type of the exported embedding rows (default: f32)"},
    {"min-count", 0, "N", AS_WHOLE(spec.min_count, 1, INT64_MAX),
     .help = "drop ids that occurred fewer than N times in training"},
    {"max-age", 0, "STEPS", AS_WHOLE(spec.max_age, 1, INT64_MAX),
     .help = "drop ids that did not occur in the last STEPS training steps"},
    {"without-joins", AS_FLAG(without_joins),
     .help = "leave out the side tables of data.joins; each request must then send their columns"},
    {"without-counters", AS_FLAG(without_counters),
     .help = "leave out the states of data.counters, which are the histories of users; each request must then "
             "send the counters' values"},
    {"with-joins", AS_FLAG(spec.with_joins),
     .help = "make 'mtps predict' and 'mtps eval' use the bundle's side tables, as a server does (default: they "
             "read the run's files while those exist)"},
    {"with-counters", AS_FLAG(spec.with_counters),
     .help = "make 'mtps eval --against' use the bundle's counters for every row, as a server does (default: it "
             "counts again if the counters may hold a row's own label)"},
    {"counters-before", 0, "TIME", AS_TEXT(spec.counters_before),
     .help = "count only the rows before this time, for example to compare served scores with those of later "
             "rows (finished runs only)"},
    {"recount", AS_FLAG(spec.recount),
     .help = "recompute the statistics of the side tables' list columns from the current files (default: keep "
             "those from training)"},
    {"mmap", AS_FLAG(spec.mmap), .needs = "delta-from", .help = "with --delta-from: " CLI_MMAP_HELP},
    {"project", AS_FLAG(spec.project),
     .help = "also store the embedding rows premultiplied by the first layer; scoring gets faster, the file "
             "gets larger, and scores change by at most 1e-6"},
    {"shared", 0, "FEATURE,...", AS_NAMES(shared, spec.shared.n, "names for --shared"),
     .help = "features that have the same value in all rows of a ranking request, such as user features; "
             "patterns such as user_* work. Their part of the first layer is computed once for consecutive "
             "rows, and scores change by at most 1e-6"},
    {"delta-from", 0, "PATH", AS_TEXT(spec.delta_from), .address = true,
     .help =
         "write a delta: the dense parameters, and only the embedding rows that differ "
         "from an earlier "
         "version in DIR. PATH names that version, which can be a delta itself. It can "
         "also be a folder "
         "of versions, for its newest full version, or the checkpoint of a full version"},
    {"item-vectors", 0, "FILE...", ITEM_FILES, .several = true,
     .help = "also write the vector of each item in these files, for an index such as "
             "Faiss; the model needs "
             "a retrieval task or two towers, and the files only the columns of its item "
             "side"},
    {"item-key", 0, "COL", AS_TEXT(spec.item_key),
     .help = "column that identifies the item in the files of --item-vectors (default: "
             "that of the "
             "retrieval task)"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({AS_TEXT(spec.ckpt), .address = true},
                   {AS_CUSTOM(read_item_file), .address = true}),
    .common = WITH_JSON,
    .check = check_options,
    .usage = "PATH",
    .about = "Export a checkpoint for inference. The default format is a bundle, which has everything "
             "that 'mtps serve', 'mtps predict --bundle' and the inference library need.\v"
             "Example:\n"
             "  mtps export runs/my -o models/my"};

static void print_counters(const struct export_result *r, const char *before, const char *after)
{
    char text[64];
    struct tm parts;
    const time_t until = isfinite(r->counters_until) ? (time_t)r->counters_until : 0;
    bool has_time = isfinite(r->counters_until) && gmtime_r(&until, &parts) &&
                    strftime(text, sizeof text, " up to %Y-%m-%d %H:%M:%S UTC", &parts);
    printf("%s%llu states of counters%s%s", before, (unsigned long long)r->counter_states, has_time ? text : "", after);
}

/* For a user who has not asked for them on the command line. */
static void tell_of_histories(const struct args *a)
{
    const char *text = "The bundle holds users' histories in its counters; --without-counters leaves them out.";
    if (a->common.json)
        log_line(LOG_INFO, "export", "%s", text);
    else
        terminal_say("%s", text);
}

/* Says who must supply what was left out. The line goes to the log, because scripts read stdout. */
static void tell_of_left_out(const struct args *a, const struct export_result *r)
{
    if (a->spec.onnx)
        log_line(LOG_INFO, "export", "the graph has no side tables or counters, so its caller must supply their columns: %s", r->left_out);
    else
        log_line(LOG_INFO, "export", "each request must send the inputs that the bundle lacks: %s", r->left_out);
}

static void print_result(const struct args *a, const struct export_result *r)
{
    if (*r->left_out) tell_of_left_out(a, r);
    if (r->has_counters && a->spec.recounts_early_rows) tell_of_histories(a);
    if (!a->common.json && terminal_is_watched(STDOUT_FILENO)) {
        printf("embeddings    %llu of %llu rows\n", (unsigned long long)r->rows, (unsigned long long)r->rows_all);
        if (r->has_counters) print_counters(r, "counters      ", "\n");
        printf("bundle        %s (%.2f MB)\n", r->path, (double)r->bytes / 1e6);
        return;
    }
    if (!a->common.json) {
        printf("%llu of %llu embedding rows, ", (unsigned long long)r->rows, (unsigned long long)r->rows_all);
        if (r->has_counters) print_counters(r, "", ", ");
        printf("%llu bytes: %s\n", (unsigned long long)r->bytes, r->path);
        return;
    }
    json_t *doc = json_pack("{s:s, s:s*, s:I, s:I, s:I, s:I, s:o*}", "path", r->path, "id", *r->id ? r->id : NULL, "version",
                            (json_int_t)r->version, "step", (json_int_t)r->step, "rows", (json_int_t)r->rows, "bytes",
                            (json_int_t)r->bytes, "counter_states",
                            r->has_counters ? json_integer((json_int_t)r->counter_states) : NULL);
    cli_print_json(doc, 0, NULL);
}

static void warn(void *unused, const char *text)
{
    (void)unused;
    log_line(LOG_WARN, "export", "%s", text);
}

int cmd_export(int argc, char **argv)
{
    static char home[PATH_MAX], best[PATH_MAX];
    static struct args a = {.spec = {.rows = SECTION_F32,
                                     .home = home,
                                     .onnx_rows = 2000000,
                                     .item_files = a.item_files,
                                     .shared.v = a.shared,
                                     .sets = a.sets,
                                     .build = MTPS_BUILD_ID,
                                     .warn = warn}};
    struct export_result result = {0};
    struct error err;
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.common, &err);
    if (st == ST_OK && a.is_scratch) scratch_declare(a.spec.dir);
    if (st == ST_OK) cancelled_keys_warn(a.sets, a.spec.n_sets);
    if (st == ST_OK) st = compare_find_best(&a.spec.ckpt, best, &err);
    if (st == ST_OK) st = run_home_of_checkpoint(a.spec.ckpt, home, &err);
    if (st == ST_OK)
        st = a.is_ready ? ready_bundle_add(a.spec.ckpt, a.spec.dir, &result, &err) : export_bundle(&a.spec, &result, &err);
    if (st == ST_OK) print_result(&a, &result);
    mem_free(result.path);
    return cli_finish(st, &err);
}
