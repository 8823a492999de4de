/* mtps calibrate: a copy of a checkpoint with a new calibration, without training. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "build_id.h"
#include "cli/config/idle_keys.h"
#include "cli/hints/valid_rows.h"
#include "cli/job/holdout.h"
#include "cli/job/scoring.h"
#include "cli/report/run_page.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "common/store/ckpt/state_parts.h"
#include "common/store/run_dir.h"
#include "common/store/unfinished_run.h"
#include "data/raw/convert/foreign_command.h"
#include "worker/calibrate/calibrator.h"
#include "worker/learnt/fitted_files.h"
#include "worker/learnt/held_out.h"
#include "worker/report/report.h"
#include "worker/report/statistics.h"
#include "worker/calibrate/applied/session_calibration.h"
#include "worker/session/data_warnings.h"

enum { MAX_FILES = 4096, MAX_NAME = 255 };

struct args {
    struct scoring_args scoring;
    struct typed_command typed;
    const char *output;
    const char *files[MAX_FILES]; /* data files to use in place of data.valid */
    size_t n_files;
};

static const struct cli_option options[] = {SCORING_OPTIONS,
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

/* A model to calibrate: the run's final one, or that of its first training, which leaves out data.holdout. */
struct model_copy {
    struct settings *settings;
    char *from, *to; /* the old and the new checkpoint; only the leader gets `to` */
    const char *run_dir;
    unsigned uses;
    const struct model_copy *stands_for; /* the run's final model, if this one left out data.holdout; else NULL */
};

static void model_copy_close(struct model_copy *m)
{
    settings_destroy(m->settings);
    mem_free(m->from);
    mem_free(m->to);
}

/* ---- settings ---- */

/* Loads the settings. A configuration without `calibration` gets the default one. */
static enum status load_settings(const struct scoring_args *a, char **path, struct settings **out, struct error *err)
{
    struct scoring_args with = *a;
    size_t n = with.common.n_sets++;
    TRY(scoring_settings(a, path, out, err));
    if ((*out)->calibration.given) return ST_OK;
    settings_destroy(*out);
    *out = NULL;
    with.ckpt = *path;
    with.is_repeated = true;
    with.common.sets = mem_array(n + 1, sizeof *with.common.sets);
    if (!with.common.sets) return mem_error(err, "--set", n * sizeof *with.common.sets);
    for (size_t i = 0; i < n; i++) with.common.sets[i] = a->common.sets[i];
    with.common.sets[n] = "calibration={}";
    char *again = NULL;
    enum status st = scoring_settings(&with, &again, out, err);
    mem_free(again);
    mem_free(with.common.sets);
    return st;
}

/* Chooses the rows to calibrate on: the files on the command line, or else data.valid. data.eval is opened too for
 * its column names, or data.train if there is no data.eval.
 *
 * A run with data.holdout also has the model of its first training. That model reads the same columns as the final
 * one, so files on the command line are all that it needs. */
static enum status choose_data(struct args *a, struct model_copy *m, struct error *err)
{
    struct settings *s = m->settings;
    const struct source_cfg files = scoring_files(s, a->files, a->n_files, "FILE");
    const bool has_eval = s->data.eval.files.n && !m->stands_for;
    if (!m->stands_for) TRY(idle_keys_warn_in_scoring(s, &a->scoring.common, "data.valid", a->files, a->n_files, err));
    m->uses = SESSION_VALID | (has_eval ? SESSION_EVAL : SESSION_TRAIN);
    if (a->n_files && has_eval) {
        s->data.valid = (struct valid_cfg){.given = true, .source = files};
    } else if (a->n_files) {
        s->data.eval = files;
        m->uses = SESSION_EVAL;
    } else if (!s->data.valid.given) {
        const struct model_command command = {a->typed, &a->scoring.common, a->scoring.ckpt};
        error_set(err, ST_USAGE, "the configuration has no data.valid to calibrate on");
        error_hint(err, ST_USAGE, "name files of labelled rows that the model was not trained on");
        return valid_rows_hint_training(&command, m->from, s, err);
    }
    return ST_OK;
}

static enum status checkpoints_dir(const char *run_dir, char out[PATH_MAX], struct error *err)
{
    int n = snprintf(out, PATH_MAX, "%s/" RUN_CHECKPOINTS, run_dir);
    if (n < 0 || n >= PATH_MAX) return error_set(err, ST_CANTCREATE, "%s: the path is too long", run_dir);
    bool is_taken;
    if (presence_find_dir(out, &is_taken, err) != ST_OK) return ST_CANTCREATE;
    if (!is_taken) return ST_OK;
    error_set(err, ST_CANTCREATE, "%s: already contains checkpoints", run_dir);
    return error_hint(err, ST_CANTCREATE, "name another folder with -o");
}

/* ---- the new run directory, at the leader ---- */

/* Lists the checkpoint's state arrays, with those of the calibration `c` in place of those of any earlier
 * calibration. *out has room for one more array. */
static enum status list_state(struct ckpt *ckpt, const struct calibration *c, struct named_array **out, size_t *n,
                              struct error *err)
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
        if (part != STATE_OF_CALIBRATION && part != STATE_OF_EVIDENCE) (*out)[(*n)++] = old[i];
    }
    return ST_OK;
}

static enum status write_checkpoint(const struct job *j, const char *from, const char *run_dir, char **path,
                                    struct error *err)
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
    if (st == ST_OK && has_own_files) st = fitted_files_pack(s->valid ? s->valid : s->eval, &files, err);
    if (st == ST_OK && state && files.n)
        state[n++] = (struct named_array){FITTED_FILES_ARRAY, DTYPE_U8, files.n, 0, 0, files.text};
    if (st == ST_OK) st = settings_print(j->settings, false, &config, err);
    const struct ckpt_rewrite changes = {.config = config, .state = state, .n_state = n};
    if (st == ST_OK) st = ckpt_merge_with(ckpt, &changes, dir, path, err);
    if (st != ST_OK) rmdir(dir); /* the folder would be in the way of the next try */
    buffer_close(&files);
    mem_free(config);
    mem_free(state);
    ckpt_close(ckpt);
    return st;
}

static enum status write_report(const struct job *j, const char *run_dir, const json_t *result, struct error *err)
{
    char page[PATH_MAX];
    struct report *report;
    TRY(report_open(run_dir, j->settings, &report, err));
    enum status st = report_result(report, result, err);
    report_state(report, "done", j->step, NULL);
    report_close(report);
    TRY(st);
    run_dir_path(page, run_dir, RUN_REPORT);
    return run_page_write(&run_dir, 1, NULL, "mtps " MTPS_VERSION, page, err);
}

/* Adds the metrics on data.eval to the JSON result, as a training reports them. Returns false without memory. */
static bool add_eval(json_t *result, const struct settings *s, const struct metric_result *on_eval)
{
    json_t *tasks = json_object();
    statistics_add_json(s, on_eval, result);
    int failed = json_object_set_new(result, "calibration", report_calibration_json(s, on_eval));
    for (size_t k = 0; k < s->n_scores; k++)
        failed |= json_object_set_new(tasks, s->scores[k].name, report_metric_json(&on_eval[k]));
    return !(json_object_set_new(result, "eval", tasks) | failed);
}

static enum status add_counterpart(json_t *result, const char *checkpoint, struct error *err)
{
    struct ckpt *ckpt;
    TRY(ckpt_open(checkpoint, false, &ckpt, err));
    int failed = json_object_set_new(result, HOLDOUT_STANDS_FOR, json_string(ckpt_sha256(ckpt)));
    ckpt_close(ckpt);
    return failed ? mem_error(err, "result", sizeof *result) : ST_OK;
}

static enum status print_result(json_t *result, const char *checkpoint, bool as_json, struct error *err)
{
    if (as_json) return cli_print_json(json_incref(result), JSON_REAL_PRECISION(12), err);
    calibrator_print(json_object_get(result, "calibrated"), stdout);
    printf("checkpoint    %s\n", checkpoint);
    return ST_OK;
}

/* Writes the calibrated model as a new run. on_eval[n_scores] are its metrics on data.eval, or NULL. */
static enum status write_run(const struct args *a, const struct job *j, struct model_copy *m, json_t *comparison,
                             const struct metric_result *on_eval, struct error *err)
{
    TRY(write_checkpoint(j, m->from, m->run_dir, &m->to, err));
    json_t *result =
        json_pack("{s:I, s:s*, s:O}", "steps", (json_int_t)j->step, "checkpoint", m->to, "calibrated", comparison);
    held_out_add_json(j->session, result);
    bool whole = result && (!on_eval || add_eval(result, j->settings, on_eval));
    enum status st = whole ? ST_OK : mem_error(err, "result", sizeof *result);
    if (st == ST_OK && m->stands_for) st = add_counterpart(result, m->stands_for->to, err);
    if (st == ST_OK) st = write_report(j, m->run_dir, result, err);
    if (st == ST_OK && !m->stands_for) st = print_result(result, m->to, a->scoring.common.json, err);
    json_decref(result);
    return st;
}

/* ---- the command ---- */

static enum status fit_and_write(const struct args *a, struct job *j, struct model_copy *m, struct error *err)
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
        st = write_run(a, j, m, comparison, has_eval ? results : NULL, err);
    }
    json_decref(comparison);
    mem_free(results);
    return team_agree(s->team, st, err);
}

static enum status calibrate(const struct args *a, struct job *j, struct model_copy *m, struct error *err)
{
    const struct session_spec data = {.settings = m->settings, .net = j->net, .uses = m->uses, .calibrates = true};
    j->settings = m->settings;
    TRY(scoring_data(j, &data, m->from, err));
    TRY(scoring_check_rows(j, m->from, a->n_files ? "the given files" : NULL, err));
    TRY(scoring_load(j, m->from, m->from, NULL, err));
    return j->is_server ? ST_OK : fit_and_write(a, j, m, err);
}

static enum status calibrate_counterpart(struct args *a, struct job *j, const char *checkpoint, struct model_copy *m,
                                         struct error *err)
{
    struct scoring_args args = a->scoring;
    args.ckpt = checkpoint;
    args.stands_in = args.is_repeated = true;
    enum status st = load_settings(&args, &m->from, &m->settings, err);
    if (st == ST_OK) st = choose_data(a, m, err);
    TRY(job_agree(j, st, "opening the first training", err));
    return calibrate(a, j, m, err);
}

/* A run with data.holdout trains twice: first without those rows, then with all. This also calibrates the first
 * model, since only that can be tested on the held-out rows. The final model is calibrated by now, so a failure is
 * only a warning. */
static enum status add_first_training(struct args *a, struct job *j, struct model_copy *m, struct error *err)
{
    const struct model_copy *own = m->stands_for;
    TRY(job_reset(j, ST_OK, err));
    char *checkpoint = j->leader ? holdout_counterpart(own->from) : NULL;
    enum status st = job_tell(j, &checkpoint, err);
    job_log_level(j, LOG_ERROR); /* hides warnings, which calibrating the final model has already given */
    if (st == ST_OK && checkpoint) st = calibrate_counterpart(a, j, checkpoint, m, err);
    job_log_level(j, LOG_WARN);
    mem_free(checkpoint);
    if (st == ST_OK || job_aborts(j, st)) return st;
    if (j->leader)
        log_line(LOG_WARN, "calibration",
                 "the first training of data.holdout was not calibrated, so %s has no held-out metrics: %s",
                 own->run_dir, err->text);
    return ST_OK;
}

int cmd_calibrate(int argc, char **argv)
{
    static struct args a = {.scoring = {.servers = SIZE_MAX, .hash_first = true, .calibrates = true}};
    struct error err = {0};
    struct job job;
    char dir[PATH_MAX];
    a.typed = (struct typed_command){argc, argv, NULL};
    enum status st = cli_parse(&command_line, argc, argv, &a, &a.scoring.common, &err);
    struct model_copy own = {.run_dir = a.output}, first = {.stands_for = &own};
    if (st == ST_OK) st = job_refuse_copies(&err);
    if (st == ST_OK) st = checkpoints_dir(a.output, dir, &err);
    if (st == ST_OK) st = unfinished_run_refuse(a.scoring.ckpt, &err);
    if (st == ST_OK) st = load_settings(&a.scoring, &own.from, &own.settings, &err);
    if (st == ST_OK) st = choose_data(&a, &own, &err);
    if (st == ST_OK) st = foreign_command_adopt(own.settings, &err);
    privacy_guard_folder(a.output);
    st = job_open(&job, own.settings, a.scoring.servers, st, &err);
    if (st == ST_OK) st = calibrate(&a, &job, &own, &err);
    if (st == ST_OK && own.settings && own.settings->holdout) {
        run_dir_path(dir, a.output, RUN_HOLDOUT);
        first.run_dir = dir;
        st = add_first_training(&a, &job, &first, &err);
    }
    int code = job_close(&job, st, &err);
    model_copy_close(&first);
    model_copy_close(&own);
    free(a.scoring.common.sets);
    return code;
}
