/* mtps eval: metrics of a checkpoint or a bundle on data.eval, or on other rows. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/config/idle_keys.h"
#include "cli/eval/against.h"
#include "cli/eval/measure.h"
#include "cli/hints/valid_rows.h"
#include "cli/job/scoring.h"
#include "cli/predict/from_bundle.h"
#include "cli/predict/one_rank.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "data/prepared/identity/eval_copies.h"
#include "data/raw/raw.h"

enum { MAX_COLUMNS = 64, MAX_FILES = 4096, EXIT_WORSE = 1 };

/* Rows to measure on. */
struct rows {
    const char *name, *what;
    enum session_use use;
    unsigned open; /* the training rows' header line names the columns of both */
};
static const struct rows all_rows[] = {{"eval", "data.eval", SESSION_EVAL, SESSION_EVAL},
                                       {"valid", "data.valid", SESSION_VALID, SESSION_VALID | SESSION_TRAIN},
                                       {"train", "data.train", SESSION_TRAIN, SESSION_TRAIN}};

struct args {
    struct scoring_args scoring;
    struct typed_command typed;
    const char *by;      /* expression, or NULL */
    const char *against; /* the served versions, or NULL */
    bool uncalibrated;
    bool is_bundle; /* scoring.ckpt names a bundle */
    int split;      /* --on: an index of all_rows */
    const struct rows *on;
    struct rows given;            /* those of the files on the command line */
    const char *files[MAX_FILES]; /* in place of data.eval's */
    size_t n_files;
};

static enum status check_options(struct cli_parser *p)
{
    struct args *a = p->args;
    if (cli_given(p, "on") && a->n_files) return cli_refuse(p, "--on cannot be combined with data files");
    if (cli_given(p, "ckpt") && cli_given(p, "bundle")) return cli_refuse(p, "give only one of --ckpt and --bundle");
    if (a->against && !a->n_files) return cli_refuse(p, "--against needs test files after the bundle");
    for (size_t i = 0; a->against && i < a->n_files; i++)
        if (!strcmp(a->files[i], "-"))
            return cli_refuse(p, "--against reads the rows several times, so it needs files");
    a->is_bundle = cli_given(p, "bundle");
    a->given = (struct rows){"eval", a->n_files == 1 ? a->files[0] : "--data", SESSION_EVAL, SESSION_EVAL};
    a->on = a->n_files ? &a->given : &all_rows[a->split];
    return ST_OK;
}

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"bundle", 'u', "DIR", AS_TEXT(scoring.ckpt), .address = true,
     .help = "bundle from 'mtps export' instead of a checkpoint; a PATH argument works without '--bundle'"},
    {"data", 'i', "FILE...", AS_LIST(files, n_files, "files"), .address = true,
     .help = "files to evaluate on, or - for standard input; file arguments work without '--data'"},
    {"against", 0, "DIR", AS_TEXT(against), .address = true,
     .help = "compare the bundle with the newest version in DIR on the given files, and exit with 1 if it is clearly "
             "worse in any task"},
    {"by", 'b', "EXPR", AS_TEXT(by), .help = "also print the metrics for each value of this column or expression"},
    {"on", 0, "eval|valid|train", AS_CHOICE(split),
     .help = "rows to evaluate on: eval is data.eval (the default), valid is the validation rows, and train "
             "is the training rows without the validation rows"},
    {"uncalibrated", AS_FLAG(uncalibrated), .help = "measure the scores without the checkpoint's calibration"},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS(SCORING_WORDS, {AS_LIST(files, n_files, "files"), .address = true}),
    .common = WITH_CONFIG,
    .check = check_options,
    .usage = "PATH [FILE...]",
    .about = "Print the metrics of a checkpoint or a bundle on data.eval or on all rows of the given files. "
             "The configuration is read from the model; -c and --set override it. --on, --by and "
             "--uncalibrated need a checkpoint.\v"
             "Examples:\n"
             "  mtps eval runs/my\n"
             "  mtps eval runs/my new.csv --json"};

static struct dataset *data_of(const struct args *a, const struct session *s)
{
    if (a->on->use == SESSION_VALID) return s->valid;
    return a->on->use == SESSION_TRAIN ? s->train : s->eval;
}

static enum status measure(const struct args *a, struct job *j, const char *path, const struct text_cfg *by,
                           struct error *err)
{
    json_t *result = NULL;
    const struct measure_spec spec = {.data = data_of(a, j->session),
                                      .name = a->on->name,
                                      .what = a->on->what,
                                      .checkpoint = path,
                                      .step = j->step,
                                      .by = by,
                                      .uncalibrated = a->uncalibrated,
                                      .is_last = true,
                                      .json = a->scoring.common.json ? &result : NULL};
    TRY(measure_rows(j, &spec, err));
    if (result) cli_print_json(result, JSON_REAL_PRECISION(12), NULL);
    return ST_OK;
}

/* False also if the header cannot be read. */
static bool lacks_column(const struct data_cfg *data, const char *name)
{
    struct raw_columns columns;
    struct error unused;
    if (!data->eval.files.n || raw_columns_read(data, &data->eval, &columns, &unused) != ST_OK) return false;
    bool lacks = true;
    for (size_t i = 0; i < columns.n; i++) lacks &= strcmp(columns.names[i], name) != 0;
    raw_columns_close(&columns);
    return lacks;
}

static enum status check_rows(const struct args *a, const char *path, const struct settings *s, struct error *err)
{
    if (a->by && a->on->use != SESSION_EVAL)
        return error_set(err, ST_USAGE, "--by works on data.eval only, not with --on %s", a->on->name);
    if (a->on->use != SESSION_VALID || s->data.valid.given) return ST_OK;
    const struct model_command command = {a->typed, &a->scoring.common, a->scoring.ckpt};
    error_set(err, ST_USAGE, "--on valid: data.valid is not given in the configuration");
    error_hint(err, ST_USAGE, "leave out --on for the test rows");
    return valid_rows_hint_training(&command, path, s, err);
}

/* Whether the run is a calibrated copy without the first training of data.holdout. */
static bool lacks_first_training(const struct args *a, const struct settings *s)
{
    return a->on->use == SESSION_EVAL && s->holdout && !s->data.eval.files.n && s->calibration.given;
}

static enum status hint_at_first_training(const struct args *a, const char *path, const struct settings *s,
                                          struct error *err)
{
    const struct model_command command = {a->typed, &a->scoring.common, a->scoring.ckpt};
    error_hint(err, ST_USAGE, "name files of new rows, or repeat `mtps calibrate` on the original run");
    return valid_rows_hint_training(&command, path, s, err);
}

/* The recall of a retrieval task also needs the embedding rows of its whole catalogue. */
static struct dataset *only_scored(const struct args *a, const struct job *j)
{
    return j->is_server || j->settings->retrieve ? NULL : data_of(a, j->session);
}

static enum status run(const struct args *a, struct job *j, const char *path, struct error *err)
{
    struct expr *by = NULL; /* parsed here for its columns alone */
    const char *keep[MAX_COLUMNS];
    struct session_spec data = {
        .settings = j->settings, .net = j->net, .uses = a->on->open, .keep = keep, .keep_option = "--by"};
    struct text_cfg text = {.text = a->by, .at = {"--by", 1, 1}, .values = &j->settings->data.values};
    enum status st = check_rows(a, path, j->settings, err);
    struct error syntax;
    /* Text that is no expression may still be a column's name, such as "is new". */
    bool as_column = a->by && expr_parse(&text, NULL, 0, &by, &syntax) != ST_OK;
    if (as_column) keep[data.n_keep++] = a->by;
    if (by && expr_n_columns(by) > MAX_COLUMNS)
        st = error_set(err, ST_USAGE, "--by: more than %d columns", MAX_COLUMNS);
    for (size_t i = 0; st == ST_OK && by && i < expr_n_columns(by); i++) {
        keep[i] = expr_column(by, i);
        data.n_keep = i + 1;
    }
    st = job_agree(j, st, "--by", err);
    if (st == ST_OK) {
        st = scoring_data(j, &data, path, err);
        if (st == ST_USAGE && lacks_first_training(a, j->settings))
            st = hint_at_first_training(a, path, j->settings, err);
    }
    if (st == ST_OK) st = scoring_check_rows(j, path, a->on->what, err);
    if (st == ST_OK) st = scoring_load(j, path, a->scoring.ckpt, only_scored(a, j), err);
    if (st == ST_USAGE && as_column && j->leader && lacks_column(&j->settings->data, a->by)) *err = syntax;
    if (st == ST_OK && !j->is_server) st = measure(a, j, path, a->by ? &text : NULL, err);
    expr_destroy(by);
    return st;
}

/* A bundle reads raw files and has its calibration built in, so it has no splits or slices of
 * prepared rows, and no scores before calibration. */
static enum status check_bundle_options(const struct args *a, struct error *err)
{
    const char *option = NULL;
    if (a->uncalibrated) option = "--uncalibrated";
    if (a->on->use != SESSION_EVAL) option = "--on";
    if (a->by) option = "--by";
    if (!option) return ST_OK;
    error_set(err, ST_USAGE, "%s needs a checkpoint, but %s is a bundle", option, a->scoring.ckpt);
    return error_hint(err, ST_USAGE, "name the run directory that the bundle was exported from");
}

static enum status compare(const struct args *a, const struct from_bundle_spec *candidate, bool *is_worse,
                           struct error *err)
{
    json_t *result;
    TRY(against_compare(&(struct against_spec){.candidate = *candidate, .served = a->against}, &result, err));
    *is_worse = findings_are_worse(result);
    if (a->scoring.common.json)
        cli_print_json(json_incref(result), JSON_REAL_PRECISION(12), NULL);
    else
        findings_print(result, a->against);
    json_decref(result);
    return ST_OK;
}

static enum status choose_rows(struct args *a, struct settings *s, struct error *err)
{
    TRY(idle_keys_warn_in_scoring(s, &a->scoring.common, all_rows[a->split].what, a->files, a->n_files, err));
    if (a->n_files) s->data.eval = scoring_files(s, a->files, a->n_files, "FILE");
    return ST_OK;
}

static enum status leave_out_copies(const struct settings *s, bool warns, struct error *err)
{
    const struct eval_copies_spec spec = {s, &s->data.eval, .warns = warns, .is_test = true};
    return eval_copies_leave_out(&spec, NULL, err);
}

static enum status run_bundle(struct args *a, bool *is_worse, struct error *err)
{
    struct mtps_model *model;
    struct settings *settings;
    TRY(check_bundle_options(a, err));
    TRY(from_bundle_open(a->scoring.ckpt, 0, &a->scoring.common, &model, &settings, err));
    enum status st = choose_rows(a, settings, err);
    from_bundle_use_test_rows(model, settings);
    const struct from_bundle_spec spec = {model, settings, &settings->data.eval, .what = a->on->what};
    struct metric_result *metrics = NULL;
    uint64_t rows;
    if (!spec.source->files.n)
        st = error_hint(err, error_set(err, ST_USAGE, "data.eval is not given"), "name the files after the bundle");
    if (st == ST_OK) st = leave_out_copies(settings, true, err);
    if (st == ST_OK && a->against) {
        st = compare(a, &spec, is_worse, err);
    } else if (st == ST_OK) {
        st = from_bundle_score(&spec, &rows, &metrics, err);
        if (st == ST_OK) scoring_print_result(&a->scoring.common, settings, rows, metrics);
    }
    mem_free(metrics);
    settings_destroy(settings);
    mtps_close(model);
    return st;
}

int cmd_eval(int argc, char **argv)
{
    static struct args a = {.scoring = {.servers = SIZE_MAX}};
    struct settings *settings = NULL;
    struct error err = {0};
    struct job job;
    char *path = NULL;
    a.typed = (struct typed_command){argc, argv, NULL};
    const struct copies_of_command copies = one_rank_find_copies(argc, argv);
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    if (st == ST_OK && !a.is_bundle) st = scoring_settings(&a.scoring, &path, &settings, &err);
    if (st == ST_NOINPUT && a.scoring.ckpt && !path && from_bundle_exists(a.scoring.ckpt)) {
        a.is_bundle = true;
        err = (struct error){0};
        st = ST_OK;
    }
    if (st == ST_OK && a.is_bundle) {
        bool is_worse = false;
        if (one_rank_works(copies, a.files, a.n_files, "-")) st = run_bundle(&a, &is_worse, &err);
        free(a.scoring.common.sets);
        int code = cli_finish(st, &err);
        return code == 0 && is_worse ? EXIT_WORSE : code;
    }
    if (st == ST_OK && a.against) {
        error_set(&err, ST_USAGE, "--against needs a bundle, but %s is a checkpoint", a.scoring.ckpt);
        st = error_hint(&err, ST_USAGE, "export it to a folder that is not served, and name that folder");
    }
    if (st == ST_OK && !a.n_files && a.on == all_rows)
        st = scoring_use_first_training(&a.scoring, &path, &settings, &err);
    if (st == ST_OK) st = choose_rows(&a, settings, &err);
    st = job_open(&job, settings, a.scoring.servers, st, &err);
    if (st == ST_OK && a.n_files)
        st = job_agree(&job, leave_out_copies(settings, job.leader, &err), "listing the files", &err);
    if (st == ST_OK) st = run(&a, &job, path, &err);
    int code = job_close(&job, st, &err);
    settings_destroy(settings);
    mem_free(path);
    free(a.scoring.common.sets);
    return code;
}
