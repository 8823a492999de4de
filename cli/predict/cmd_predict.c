/* mtps predict: scores of rows as a file. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/config/idle_keys.h"
#include "cli/job/scoring.h"
#include "cli/predict/from_bundle.h"
#include "cli/predict/from_checkpoint.h"
#include "cli/predict/one_rank.h"
#include "cli/predict/output_options.h"
#include "common/base/mem.h"
#include "common/config/config.h"
#include "common/config/unquoted_date.h"
#include "common/store/output.h"
#include "worker/eval/named_scores.h"

enum { MAX_NAMES = 4096, ROW_CACHE_BYTES = 16 << 20 };

struct args {
    struct scoring_args scoring;
    const char *input[MAX_NAMES], *keep[MAX_NAMES];
    size_t n_input, n_keep;
    struct arena arena;
    const char *bundle, *where;
    enum model_side vectors; /* N_SIDES: scores */
    unsigned precision;
    struct output_options output;
    bool mmap;
};

#define INPUT_FILES AS_LIST(input, n_input, "input files"), .address = true

/* The first word is the checkpoint, unless an option has named the model. */
static enum status read_word(struct cli_parser *p, char *value)
{
    struct args *a = p->args;
    if (a->scoring.ckpt || a->bundle) return cli_store(p, &(struct cli_option){INPUT_FILES}, value);
    a->scoring.ckpt = value;
    return ST_OK;
}

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    if (!a->scoring.ckpt == !a->bundle)
        return cli_refuse(p, "give exactly one of --ckpt (a checkpoint or a run directory) and --bundle");
    return output_options_check(p, &a->output);
}

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"bundle", 'u', "DIR", AS_TEXT(bundle), .address = true,
     .help = "score with a bundle from 'mtps export' instead of a checkpoint"},
    {"data", 'i', "FILE...", INPUT_FILES,
     .help = "files to score (default: data.eval), or - for standard input; labels are optional; file "
             "arguments work without '--data'"},
    {"where", 'w', "EXPR", AS_TEXT(where), .needs = "data",
     .help = "score only the rows of --data for which this expression is true"},
    {"keep", 'e', "COL,...", AS_NAMES(keep, n_keep, "columns for --keep"),
     .help = "input columns to copy to the output, before the scores; put a name that contains commas in "
             "double quotes; a column with the name of a task is written as NAME_input"},
    OUTPUT_OPTIONS(output),
    {"precision", 0, "f32|bf16", AS_CHOICE(precision), .codes = cli_precisions, .needs = "bundle",
     .help = "with --bundle: " CLI_PRECISION_HELP},
    {"mmap", AS_FLAG(mmap), .needs = "bundle", .help = CLI_MMAP_HELP},
    {"vectors", 0, "user|item", AS_CHOICE(vectors),
     .help = "write the user's or the item's vectors instead of scores; needs a retrieval task or two towers"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS({CONFIG_WORD}, {AS_CUSTOM(read_word), .address = true}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "PATH [FILE...]",
    .about = "Score every row, in input order. The output has a header line, the columns named by --keep, "
             "and one column for each task and named score. With --bundle, metrics are also printed if the "
             "rows have labels.\v"
             "Example:\n"
             "  mtps predict runs/my new.csv -o scores.csv"};

static struct source_cfg input_source(struct args *a, const struct settings *s)
{
    struct source_cfg source = scoring_files(s, a->input, a->n_input, "--data");
    source.as_listed = true;
    source.where.text = a->where;
    source.where.at = (struct origin){"--where", 1, 1};
    scoring_keep_empty_rows(&source);
    return source;
}

/* ---- the output ---- */

static enum status check_vectors(const struct args *a, const struct model *m, struct error *err)
{
    if (a->vectors == N_SIDES || model_check_vectors(m, err) == ST_OK) return ST_OK;
    return error_wrap(err, ST_USAGE, "--vectors");
}

/* Describes the file. Only a process that writes it checks that it can. model: its path. */
static enum status plan_file(struct args *a, const struct settings *s, const struct source_cfg *input,
                             const char *model, bool writes, struct score_file_spec *file, struct error *err)
{
    TRY(unquoted_date_refuse(a->where, (struct origin){"--where", 0, 0}, err));
    /* Of a row that cannot be read, nobody knows whether a condition would have selected it. */
    bool selects = a->n_input ? a->where : s->data.eval.where.text;
    *file = (struct score_file_spec){.settings = s,
                                     .form = a->output.form,
                                     .keep = a->keep,
                                     .n_keep = a->n_keep,
                                     .vectors = a->vectors == N_SIDES ? NULL : &a->vectors,
                                     .every_row = !selects};
    file->form.input = a->n_input ? input : &s->data.eval;
    file->form.copied = a->keep;
    TRY(score_file_check_kept(file, err));
    return writes ? scoring_check_output(a->output.form.path, &a->scoring.common, s, input, model, err) : ST_OK;
}

static const char *name_of_rows(const struct args *a)
{
    return a->n_input ? "--data" : "data.eval";
}

/* metrics may be NULL. */
static void print_result(const struct args *a, const struct settings *s, uint64_t rows,
                         const struct metric_result *metrics)
{
    if (output_is_stdout(a->output.form.path)) return;
    if (!a->scoring.common.json) printf("%llu rows scored: %s\n", (unsigned long long)rows, a->output.form.path);
    scoring_print_result(&a->scoring.common, s, rows, metrics);
}

/* ---- the two sources ---- */

/* Kept columns are copied while the files are read, and a list without times is made later. */
static enum status refuse_untimed_lists(const struct args *a, const struct settings *s, struct error *err)
{
    for (size_t i = 0; i < a->n_keep; i++) {
        const struct counter_cfg *c = counter_named(&s->data, a->keep[i]);
        if (!c || !counter_is_untimed(c)) continue;
        error_set(err, ST_USAGE, "--keep %s: a list without times cannot be kept from a checkpoint", c->name);
        return error_hint(err, ST_USAGE, "export the run, and predict with --bundle");
    }
    return ST_OK;
}

static enum status run(struct args *a, struct job *j, const char *path, struct error *err)
{
    struct source_cfg input = input_source(a, j->settings);
    struct session_spec data = {.settings = j->settings,
                                .net = j->net,
                                .uses = a->n_input ? SESSION_INPUT : SESSION_EVAL,
                                .input = &input,
                                .keep = a->keep,
                                .n_keep = a->n_keep,
                                .n_shown = a->n_keep,
                                .keep_option = "--keep"};
    struct score_file_spec file;
    enum status st = plan_file(a, j->settings, &input, path, j->leader, &file, err);
    if (st == ST_OK)
        st = idle_keys_warn_in_scoring(j->settings, &a->scoring.common, "data.eval", a->input, a->n_input, err);
    if (st == ST_OK) st = refuse_untimed_lists(a, j->settings, err);
    if (st == ST_OK && !file.vectors) st = named_scores_keep_in(&data, &a->arena, err);
    TRY(job_agree(j, st, "checking --keep and -o", err));
    TRY(scoring_all_data(j, &data, path, err));
    TRY(scoring_load(j, path, a->scoring.ckpt, j->is_server ? NULL : j->session->eval, err));
    if (j->is_server) return ST_OK;
    TRY(check_vectors(a, j->session->model, err));
    struct scorer_spec scorer = {j->session,
                                 j->session->eval,
                                 j->client,
                                 &j->crew,
                                 j->threads,
                                 .vectors = file.vectors,
                                 .cache_bytes = ROW_CACHE_BYTES};
    TRY(unseen_create(j->session, &scorer.unseen, err));
    st = from_checkpoint_write(&scorer, &file, err);
    if (st == ST_OK && j->leader) {
        unseen_warn(scorer.unseen, name_of_rows(a));
        print_result(a, j->settings, dataset_rows(scorer.data), NULL);
    }
    unseen_destroy(scorer.unseen);
    return st;
}

static enum status run_bundle(struct args *a, struct error *err)
{
    struct mtps_model *model = NULL;
    struct settings *settings = NULL;
    unsigned flags = a->precision | (a->mmap ? MTPS_MMAP : 0);
    TRY(from_bundle_open(a->bundle, flags, &a->scoring.common, &model, &settings, err));
    if (!a->n_input) from_bundle_use_test_rows(model, settings);
    scoring_keep_empty_rows(&settings->data.eval);
    struct source_cfg input = input_source(a, settings);
    struct score_file_spec file;
    const struct from_bundle_spec spec = {.model = model,
                                          .settings = settings,
                                          .source = a->n_input ? &input : &settings->data.eval,
                                          .what = name_of_rows(a),
                                          .labels_optional = a->n_input > 0,
                                          .as_requests = a->n_input > 0 || model->counters.n > 0,
                                          .file = &file};
    struct metric_result *metrics = NULL;
    uint64_t rows;
    enum status st = idle_keys_warn_in_scoring(settings, &a->scoring.common, "data.eval", a->input, a->n_input, err);
    if (!spec.source->files.n)
        st = error_hint(err, error_set(err, ST_USAGE, "data.eval is not given"), "name the files to score with --data");
    if (st == ST_OK) st = check_vectors(a, model->model, err);
    if (st == ST_OK) st = plan_file(a, settings, &input, model->bundle->path, true, &file, err);
    if (st == ST_OK) st = from_bundle_score(&spec, &rows, &metrics, err);
    if (st == ST_OK) print_result(a, settings, rows, metrics);
    mem_free(metrics);
    settings_destroy(settings);
    mtps_close(model);
    return st;
}

int cmd_predict(int argc, char **argv)
{
    static struct args a = {.scoring = {.servers = SIZE_MAX}, .vectors = N_SIDES};
    struct settings *settings = NULL;
    struct error err = {0};
    struct job job;
    char *path = NULL;
    const struct copies_of_command copies = one_rank_find_copies(argc, argv);
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    if (st == ST_OK && !a.bundle) st = scoring_settings(&a.scoring, &path, &settings, &err);
    /* A path without a checkpoint may be a bundle. */
    if (st == ST_NOINPUT && a.scoring.ckpt && !path && from_bundle_exists(a.scoring.ckpt)) {
        a.bundle = a.scoring.ckpt;
        err = (struct error){0};
        st = ST_OK;
    }
    if (st == ST_OK && a.bundle) {
        if (one_rank_works(copies, a.input, a.n_input, a.output.form.path)) st = run_bundle(&a, &err);
        arena_close(&a.arena);
        free(a.scoring.common.sets);
        return cli_finish(st, &err);
    }
    if (st == ST_OK && !a.n_input && a.vectors == N_SIDES)
        st = scoring_use_first_training(&a.scoring, &path, &settings, &err);
    if (st == ST_OK) scoring_keep_empty_rows(&settings->data.eval);
    st = job_open(&job, settings, a.scoring.servers, st, &err);
    if (st == ST_OK) st = run(&a, &job, path, &err);
    int code = job_close(&job, st, &err);
    settings_destroy(settings);
    mem_free(path);
    arena_close(&a.arena);
    free(a.scoring.common.sets);
    return code;
}
