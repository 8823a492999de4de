/* mtps export: a checkpoint as a bundle that the inference library reads. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "build_id.h"
#include "cli/cli.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "serve/export/export.h"

enum { KEY_JSON = 1000, KEY_VERSION, KEY_ROWS, KEY_MIN_COUNT, KEY_MAX_AGE, KEY_WITH_JOINS, KEY_RECOUNT, KEY_PROJECT, KEY_DELTA_FROM, KEY_MMAP, KEY_TO, KEY_ONNX_ROWS, KEY_ITEM_VECTORS, KEY_ITEM_KEY, KEY_SHARED, KEY_SET, MAX_SETS = 1024, MAX_FILES = 4096, MAX_SHARED = 4096 };

struct args {
    struct export_spec spec;
    const char *item_files[MAX_FILES], *shared[MAX_SHARED], *sets[MAX_SETS];
    bool json, onnx_rows_given;
};

static void check_usage(struct argp_state *state, const struct args *a)
{
    if (!a->spec.ckpt) argp_error(state, "--ckpt is missing: name a checkpoint or a run directory");
    if (!a->spec.dir) argp_error(state, "-o is missing: name the output folder, which gets one "
                                        "subfolder for each version");
    if (a->spec.recount && !a->spec.with_joins) argp_error(state, "--recount requires --with-joins");
    if (a->spec.mmap && !a->spec.delta_from) argp_error(state, "--mmap requires --delta-from");
    if (a->onnx_rows_given && !a->spec.onnx) argp_error(state,
        "--onnx-rows requires --to onnx or --to triton");
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    static const enum section_type row_types[] = {SECTION_F32, SECTION_F16, SECTION_I8};
    struct args *a = state->input;
    switch (key) {
    case 'k':
        a->spec.ckpt = arg;
        return 0;
    case 'o':
        a->spec.dir = arg;
        return 0;
    case KEY_VERSION:
        a->spec.version = cli_whole(state, "--version", arg, 1, INT64_MAX);
        return 0;
    case KEY_ROWS:
        a->spec.rows = row_types[cli_choice(state, "--rows", arg, "f32, f16, int8")];
        return 0;
    case KEY_MIN_COUNT:
        a->spec.min_count = cli_whole(state, "--min-count", arg, 1, INT64_MAX);
        return 0;
    case KEY_MAX_AGE:
        a->spec.max_age = cli_whole(state, "--max-age", arg, 1, INT64_MAX);
        return 0;
    case KEY_WITH_JOINS:
        a->spec.with_joins = true;
        return 0;
    case KEY_RECOUNT:
        a->spec.recount = true;
        return 0;
    case KEY_PROJECT:
        a->spec.project = true;
        return 0;
    case KEY_SHARED:
        for (char *name = strtok(arg, ","); name; name = strtok(NULL, ",")) {
            cli_append(state, a->shared, &a->spec.shared.n, MAX_SHARED, name, "names for --shared");
        }
        return 0;
    case KEY_SET:
        cli_append(state, a->sets, &a->spec.n_sets, MAX_SETS, arg, "values for --set");
        return 0;
    case KEY_DELTA_FROM:
        a->spec.delta_from = arg;
        return 0;
    case KEY_MMAP:
        a->spec.mmap = true;
        return 0;
    case KEY_TO:
        a->spec.triton = !strcmp(arg, "triton");
        a->spec.onnx = cli_choice(state, "--to", arg, "bundle, onnx, triton") > 0;
        return 0;
    case KEY_ITEM_VECTORS:
    case ARGP_KEY_ARG:
        if (key == ARGP_KEY_ARG && !a->spec.n_item_files && !a->spec.ckpt) {
            a->spec.ckpt = arg;
            return 0;
        }
        if (key == ARGP_KEY_ARG && !a->spec.n_item_files)
            argp_error(state, "unexpected argument '%s': to name item files, put --item-vectors "
                              "before them", arg);
        cli_append(state, a->item_files, &a->spec.n_item_files, MAX_FILES, arg, "files for --item-vectors");
        return 0;
    case KEY_ITEM_KEY:
        a->spec.item_key = arg;
        return 0;
    case KEY_ONNX_ROWS:
        a->spec.onnx_rows = cli_whole(state, "--onnx-rows", arg, 0, INT64_MAX);
        a->onnx_rows_given = true;
        return 0;
    case KEY_JSON:
        a->json = true;
        return 0;
    case ARGP_KEY_END:
        check_usage(state, a);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option options[] = {
    {"ckpt", 'k', "PATH", 0, "checkpoint, or run directory (its best checkpoint, otherwise its "
                             "newest)", 0},
    {"output", 'o', "DIR", 0, "output folder; the model is written to DIR/VERSION", 0},
    {"to", KEY_TO, "bundle|onnx|triton", 0, "output format (default: bundle); triton writes ONNX "
                                            "and a config.pbtxt, so that DIR is a model in a "
                                            "Triton repository", 0},
    {"onnx-rows", KEY_ONNX_ROWS, "N", 0, "with --to onnx: store the embedding tables inside the "
                                         "ONNX file if they have at most N rows in total, "
                                         "otherwise in separate files (default: 2000000)", 0},
    {"version", KEY_VERSION, "N", 0, "version number (default: the checkpoint's step, plus the steps of "
                                     "the runs that it hot-started from; at least 1; if DIR has that version with "
                                     "another calibration, the number after the highest one)", 0},
    {"set", KEY_SET, "KEY=VALUE", 0, "change a named score or a parameter, as in ranking.params.a=4 (repeatable); "
                                     "if DIR has the checkpoint's version already, the export gets the "
                                     "number after the highest one", 0},
    {"rows", KEY_ROWS, "f32|f16|int8", 0, "data type of the exported embedding rows (default: f32)", 0},
    {"min-count", KEY_MIN_COUNT, "N", 0, "drop ids that occurred fewer than N times in training", 0},
    {"max-age", KEY_MAX_AGE, "STEPS", 0, "drop ids that did not occur in the last STEPS training "
                                         "steps", 0},
    {"with-joins", KEY_WITH_JOINS, NULL, 0, "include the side tables of data.joins in the bundle, "
                                            "so that requests do not have to send their columns", 0},
    {"recount", KEY_RECOUNT, NULL, 0, "with --with-joins: recompute the statistics of list "
                                      "columns from the current files (default: keep those from "
                                      "training)", 0},
    {"mmap", KEY_MMAP, NULL, 0, "with --delta-from: " CLI_MMAP_HELP, 0},
    {"project", KEY_PROJECT, NULL, 0, "also store the embedding rows premultiplied by the first "
                                      "layer; scoring gets faster, the file gets larger, and "
                                      "scores change by at most 1e-6", 0},
    {"shared", KEY_SHARED, "FEATURE,...", 0,
     "features that have the same value in all rows of a ranking request, such as user features; patterns "
     "such as user_* work. Their part of the first layer is computed once for consecutive rows, "
     "and scores change by at most 1e-6", 0},
    {"delta-from", KEY_DELTA_FROM, "PATH", 0,
     "write a delta: the dense parameters, and only the embedding rows that differ from an "
     "earlier version in DIR. "
     "PATH names that version, which can be a delta itself. It can also be a folder of versions, "
     "for its newest full version, or the checkpoint of a full version", 0},
    {"item-vectors", KEY_ITEM_VECTORS, "FILE...", 0,
     "two_tower models: also write the vector of each item in these files", 0},
    {"item-key", KEY_ITEM_KEY, "COL", 0, "column that identifies the item in the files of "
                                         "--item-vectors", 0},
    {"json", KEY_JSON, NULL, 0, "print the result as JSON", 0},
    {0}};
static const struct argp argp = {options, parse, "PATH",
                                 "Export a checkpoint for inference. The default format is a "
                                 "bundle: one file with everything that 'mtps "
                                 "serve', 'mtps predict --bundle' and the inference library "
                                 "need.\v"
                                 "Example:\n"
                                 "  mtps export runs/my -o models/my",
                                 NULL, NULL, NULL};

static void print_result(const struct args *a, const struct export_result *r)
{
    if (!a->json) {
        printf("%llu of %llu embedding rows, %llu bytes: %s\n",
               (unsigned long long)r->rows, (unsigned long long)r->rows_all,
               (unsigned long long)r->bytes, r->path);
        return;
    }
    json_t *doc = json_pack("{s:s, s:s*, s:I, s:I, s:I, s:I}", "path", r->path, "id", *r->id ? r->id : NULL, "version",
                            (json_int_t)r->version, "step", (json_int_t)r->step, "rows", (json_int_t)r->rows, "bytes",
                            (json_int_t)r->bytes);
    cli_print_json(doc, 0, NULL);
}

static void warn(void *unused, const char *text)
{
    (void)unused;
    log_line(LOG_WARN, "export", "%s", text);
}

int cmd_export(int argc, char **argv)
{
    static struct args a = {.spec = {.rows = SECTION_F32,
                                     .onnx_rows = 2000000,
                                     .item_files = a.item_files,
                                     .shared.v = a.shared,
                                     .sets = a.sets,
                                     .build = MTPS_BUILD_ID,
                                     .warn = warn}};
    struct export_result result = {0};
    struct error err;
    enum status st = cli_parse(&argp, argc, argv, &a, NULL, &err);
    if (st == ST_OK) st = export_bundle(&a.spec, &result, &err);
    if (st == ST_OK) print_result(&a, &result);
    mem_free(result.path);
    return cli_finish(st, &err);
}
