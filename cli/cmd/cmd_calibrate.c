/* mtps calibrate: a copy of a checkpoint with a new calibration, without training. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/job/scoring.h"
#include "cli/report/run_page.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "common/store/ckpt/state_parts.h"
#include "worker/calibrate/calibrator.h"
#include "worker/eval/evaluator.h"
#include "worker/learnt/fitted_files.h"
#include "worker/learnt/held_out.h"
#include "worker/report/report.h"
#include "worker/calibrate/applied/session_calibration.h"
#include "worker/session/data_warnings.h"

enum { MAX_FILES = 4096, MAX_NAME = 255 };

struct args {
    struct scoring_args scoring;
    const char *output;
    const char *files[MAX_FILES]; /* in place of data.valid */
    size_t n_files;
};

static const struct cli_option options[] = {
    SCORING_OPTIONS,
    {"output", 'o', "RUN", AS_TEXT(output),
     .missing = "-o is missing: name a new run directory",
     .help = "new run directory for the calibrated checkpoint"},
    {"by", 'b', "FEATURE", AS_KEY("calibration.by"),
     .help = "calibrate each value of this feature separately; same as --set "
             "calibration.by="},
    {0}};

static const struct cli_syntax command_line = {
    .options = options,
    .words = WORDS(SCORING_WORDS, {AS_LIST(files, n_files, "files"), .address = true}),
    .common = WITH_CONFIG,
    .usage = "PATH [FILE...] -o RUN",
    .about = "Calibrate the probabilities of a trained model on data.valid, or on all "
             "rows of the given files, which it must not have been trained on. The new "
             "run directory gets a copy of the checkpoint with the calibration, and a "
             "report of the scores before and after it on data.eval. The keys under "
             "`calibration` are read from the checkpoint; -c and --set override them.\v"
             "Example:\n"
             "  mtps calibrate runs/my new.csv -o runs/calibrated"};

/* ---- settings ---- */

/* A configuration without `calibration` gets the defaults. */
static enum status load_settings(struct args *a, char **path, struct settings **out,
                                 struct error *err)
{
    struct scoring_args with = a->scoring;
    size_t n = with.common.n_sets++;
    TRY(scoring_settings(&a->scoring, path, out, err));
    if ((*out)->calibration.given) return ST_OK;
    settings_destroy(*out);
    *out = NULL;
    with.ckpt = *path;
    with.common.sets = mem_array(n + 1, sizeof *with.common.sets);
    if (!with.common.sets) return mem_error(err, "--set", n * sizeof *with.common.sets);
    for (size_t i = 0; i < n; i++) with.common.sets[i] = a->scoring.common.sets[i];
    with.common.sets[n] = "calibration={}";
    char *again = NULL;
    enum status st = scoring_settings(&with, &again, out, err);
    mem_free(again);
    mem_free(with.common.sets);
    return st;
}

/* Chooses the data sets to open. The columns are named by data.eval if there is one. */
static enum status choose_data(struct args *a, struct settings *s, unsigned *uses,
                               struct error *err)
{
    const struct source_cfg files = scoring_files(s, a->files, a->n_files, "FILE");
    *uses = SESSION_VALID | (s->data.eval.files.n ? SESSION_EVAL : SESSION_TRAIN);
    if (a->n_files && s->data.eval.files.n) {
        s->data.valid = (struct valid_cfg){.given = true, .source = files};
    } else if (a->n_files) {
        s->data.eval = files;
        *uses = SESSION_EVAL;
    } else if (!s->data.valid.given) {
        error_set(err, ST_USAGE, "the configuration has no data.valid to calibrate on");
        return error_hint(
            err, ST_USAGE,
            "name files of labelled rows that the model was not trained on");
    }
    return ST_OK;
}

static enum status checkpoints_dir(const char *run_dir, char out[PATH_MAX],
                                   struct error *err)
{
    int n = snprintf(out, PATH_MAX, "%s/checkpoints", run_dir);
    if (n < 0 || n >= PATH_MAX)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", run_dir);
    if (!file_is_dir(out)) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: already contains checkpoints", run_dir);
    return error_hint(err, ST_CANTCREATE, "name another folder with -o");
}

/* ---- the new run directory, at the leader ---- */

/* The model's state, with this calibration in place of all that belongs to an earlier one.
 * There is room for one more array. */
static enum status list_state(struct ckpt *ckpt, const struct calibration *c,
                              struct named_array **out, size_t *n, struct error *err)
{
    size_t n_old;
    TRY(ckpt_read_state(ckpt, err));
    const struct named_array *old = ckpt_state(ckpt, &n_old);
    *out = mem_array(n_old + c->n_arrays + 1, sizeof **out);
    if (!*out) return mem_error(err, "state", n_old * sizeof **out);
    memcpy(*out, c->arrays, c->n_arrays * sizeof **out);
    *n = c->n_arrays;
    for (size_t i = 0; i < n_old; i++) {
        enum state_part part = state_part_of(old[i].name);
        if (part != STATE_OF_CALIBRATION && part != STATE_OF_EVIDENCE)
            (*out)[(*n)++] = old[i];
    }
    return ST_OK;
}

static enum status write_checkpoint(const struct job *j, const char *from,
                                    const char *run_dir, char **path, struct error *err)
{
    char dir[PATH_MAX], *config = NULL;
    struct named_array *state = NULL;
    struct ckpt *ckpt;
    size_t n = 0;
    TRY(checkpoints_dir(run_dir, dir, err));
    TRY(ckpt_open(from, true, &ckpt, err));
    enum status st = list_state(ckpt, j->session->calibration, &state, &n, err);
    const struct session *s = j->session;
    struct buffer files = {0};
    bool has_own_files = !s->valid || j->settings->data.valid.source.files.n;
    if (st == ST_OK && has_own_files)
        st = fitted_files_pack(s->valid ? s->valid : s->eval, &files, err);
    if (st == ST_OK && state && files.n)
        state[n++] =
            (struct named_array){FITTED_FILES_ARRAY, DTYPE_U8, files.n, 0, 0, files.text};
    if (st == ST_OK) st = settings_print(j->settings, false, &config, err);
    const struct ckpt_rewrite changes = {.config = config, .state = state, .n_state = n};
    if (st == ST_OK) st = ckpt_merge_with(ckpt, &changes, dir, path, err);
    if (st != ST_OK) rmdir(dir); /* it would be in the way of the next try */
    buffer_close(&files);
    mem_free(config);
    mem_free(state);
    ckpt_close(ckpt);
    return st;
}

static enum status write_report(const struct job *j, const char *run_dir,
                                const json_t *result, struct error *err)
{
    char page[PATH_MAX + 16];
    struct report *report;
    TRY(report_open(run_dir, j->settings, &report, err));
    enum status st = report_result(report, result, err);
    report_state(report, "done", j->step, NULL);
    report_close(report);
    TRY(st);
    snprintf(page, sizeof page, "%s/report.html", run_dir);
    return run_page_write(&run_dir, 1, NULL, "mtps " MTPS_VERSION, page, err);
}

/* The members that the result of a training has for data.eval. False without memory. */
static bool add_eval(json_t *result, const struct settings *s,
                     const struct metric_result *on_eval)
{
    json_t *tasks = json_object();
    int failed =
        json_object_set_new(result, "calibration", report_calibration_json(s, on_eval));
    for (size_t k = 0; k < s->n_scores; k++)
        failed |= json_object_set_new(tasks, s->scores[k].name,
                                      report_metric_json(&on_eval[k]));
    return !(json_object_set_new(result, "eval", tasks) | failed);
}

/* on_eval[n_scores] are the calibrated model's metrics on data.eval, or NULL. */
static enum status write_run(const struct args *a, const struct job *j, const char *from,
                             json_t *comparison, const struct metric_result *on_eval,
                             struct error *err)
{
    char *path = NULL;
    TRY(write_checkpoint(j, from, a->output, &path, err));
    json_t *result = json_pack("{s:I, s:s*, s:O}", "steps", (json_int_t)j->step,
                               "checkpoint", path, "calibrated", comparison);
    held_out_add_json(j->session, result);
    bool whole = result && (!on_eval || add_eval(result, j->settings, on_eval));
    enum status st = whole ? write_report(j, a->output, result, err)
                           : mem_error(err, "result", sizeof *result);
    if (st == ST_OK && a->scoring.common.json) {
        st = cli_print_json(json_incref(result), JSON_REAL_PRECISION(12), err);
    } else if (st == ST_OK) {
        calibrator_print(comparison, stdout);
        printf("checkpoint    %s\n", path);
    }
    json_decref(result);
    mem_free(path);
    return st;
}

/* ---- the command ---- */

static enum status calibrate(const struct args *a, struct job *j, const char *path,
                             struct error *err)
{
    struct session *s = j->session;
    struct scorer_spec scorer = {.session = s,
                                 .data = s->valid ? s->valid : s->eval,
                                 .client = j->client,
                                 .crew = &j->crew,
                                 .threads = j->threads};
    const char *what = a->n_files ? "the given files" : "data.valid";
    struct calibration *fitted;
    json_t *comparison = NULL;
    TRY(calibrator_fit(&scorer, what, &fitted, err));
    session_set_calibration(s, fitted);
    TRY(session_share_calibration(s, err));
    const bool has_eval = s->valid && s->eval;
    if (has_eval) {
        scorer.data = s->eval;
        what = "data.eval";
    }
    const size_t n = j->settings->n_scores;
    struct metric_result *results = mem_zeroed(n, sizeof *results);
    enum status st = results ? ST_OK : mem_error(err, "results", n * sizeof *results);
    st = team_agree(s->team, st, err);
    if (st == ST_OK) st = calibrator_evaluate(&scorer, what, results, &comparison, err);
    if (st == ST_OK && j->leader) {
        warn_class_weights(j->settings, results, what);
        st = write_run(a, j, path, comparison, has_eval ? results : NULL, err);
    }
    json_decref(comparison);
    mem_free(results);
    return team_agree(s->team, st, err);
}

int cmd_calibrate(int argc, char **argv)
{
    static struct args a = {
        .scoring = {.servers = SIZE_MAX, .hash_first = true, .calibrates = true}};
    struct settings *settings = NULL;
    struct error err = {0};
    struct job job;
    char *path = NULL, dir[PATH_MAX];
    unsigned uses = 0;
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    if (st == ST_OK) st = checkpoints_dir(a.output, dir, &err);
    if (st == ST_OK) st = load_settings(&a, &path, &settings, &err);
    if (st == ST_OK) st = choose_data(&a, settings, &uses, &err);
    st = job_open(&job, settings, a.scoring.servers, st, &err);
    const struct session_spec data = {
        .settings = settings, .net = job.net, .uses = uses, .calibrates = true};
    const char *eval_name = a.n_files ? "the given files" : NULL;
    if (st == ST_OK) st = job_data(&job, &data, &err);
    if (st == ST_OK) st = scoring_check_rows(&job, path, eval_name, &err);
    if (st == ST_OK) st = scoring_load(&job, path, path, NULL, &err);
    if (st == ST_OK && !job.is_server) st = calibrate(&a, &job, path, &err);
    int code = job_close(&job, st, &err);
    settings_destroy(settings);
    mem_free(path);
    free(a.scoring.common.sets);
    return code;
}
