#include "cli/weights/feed.h"

#include <string.h>

#include "cli/job/holdout.h"
#include "common/base/log.h"
#include "common/base/text/shell_quote.h"
#include "serve/export/export.h"
#include "serve/score/blend/blend_fit.h"
#include "worker/learnt/held_out.h"
#include "worker/publish/served_recall.h"
#include "worker/session/signals.h"

enum { MOST_ROWS = 1 << 20 }; /* beyond so many rows, a sample of the users is read */

struct feed {
    struct settings *settings;
    const char *ckpt;
    char *first_training; /* the checkpoint of data.holdout's first training, or NULL */
    struct summands blend;
    struct list_recall_spec lists;
    struct blend_fit fit;
};

static size_t task_of(const struct goal_args *goal, const struct settings *s)
{
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++)
        if (!goal->goal || !strcmp(goal->goal, s->tasks[k].name)) return k;
    return SIZE_MAX;
}

bool weights_are_of_feed(const struct goal_args *goal, const struct settings *s)
{
    return !s->n_ranking_tasks || task_of(goal, s) != SIZE_MAX;
}

/* ---- before the fit ---- */

static enum status hint_at_rows(enum status st, struct error *err)
{
    return error_hint(err, st,
                      "name later rows than the model has learnt: --set data.holdout=null --set data.eval=FILE");
}

/* Chooses the model to fit the weights on. A run with data.holdout has learnt the held-out rows, so its first
 * training takes its place. */
static enum status find_model(struct feed *f, struct error *err)
{
    if (f->settings->data.eval.files.n) return ST_OK;
    if (f->settings->holdout) f->first_training = holdout_counterpart(f->ckpt);
    if (!f->first_training)
        return hint_at_rows(error_set(err, ST_USAGE, "%s has no held-out rows to fit the weights on", f->ckpt), err);
    f->ckpt = f->first_training;
    f->settings = f->settings->holdout;
    return ST_OK;
}

static enum status find_blend(struct feed *f, const struct goal_args *goal, struct error *err)
{
    size_t score = 0;
    if (goal->minimize || goal->n_constraints || goal->n_ranges || goal->baseline) {
        error_set(err, ST_USAGE, "--minimize, --require, --range and --baseline do not apply to a retrieval task");
        return error_hint(err, ST_USAGE, "to keep a weight as it is, write its number into the score");
    }
    if (task_of(goal, f->settings) == SIZE_MAX) {
        error_set(err, ST_USAGE, "--maximize: '%s' is not a task", goal->goal);
        return error_hint(err, ST_USAGE, "give a task's name without a metric, such as '%s'",
                          f->settings->tasks[0].name);
    }
    TRY(goal_find_score(f->settings, goal->score, &score, err));
    return summands_open(f->settings, score, &f->blend, err);
}

static enum status check_unlearnt(const struct feed *f, const struct session *s, struct error *err)
{
    const char *note = held_out_note(s, s->eval);
    if (held_out_is_spoilt(s, s->eval))
        return hint_at_rows(
            error_set(err, ST_DATA, "data.eval: the weights need rows that the model has not learnt: %s", note), err);
    return served_recall_check_rows(f->settings, f->ckpt, err);
}

static enum status check_rows(struct feed *f, struct job *j, struct error *err)
{
    const struct session_spec data = {.settings = f->settings, .net = j->net, .uses = SESSION_EVAL};
    TRY(scoring_data(j, &data, f->ckpt, err));
    TRY(scoring_check_rows(j, f->ckpt, NULL, err));
    TRY(job_agree(j, j->leader ? check_unlearnt(f, j->session, err) : ST_OK, "checking the rows", err));
    if (!j->leader) return ST_OK;
    f->lists.n_threads = threads_size(j->threads);
    f->lists.one_in = 1 + dataset_rows(j->session->eval) / MOST_ROWS;
    return ST_OK;
}

/* ---- the fit ---- */

static enum status goes_on(void *unused, struct error *err)
{
    (void)unused;
    return signals_stopping() ? error_set(err, ST_STOPPED, "the job was asked to stop") : ST_OK;
}

/* Warns if many test rows are older than the newest training row, as when they were cut out of a learnt file. This
 * is no error, since a split by users has such times too. */
static void warn_of_early_rows(const struct feed *f)
{
    if (f->first_training || f->fit.early <= LIST_MOST_EARLY) return;
    log_line(LOG_WARN, "weights",
             "data.eval: %.0f %% of the rows are older than the newest training row; if the "
             "training files have them too, these weights are wrong, so fit them on later rows",
             100 * f->fit.early);
}

static enum status fit(struct feed *f, const struct goal_args *goal, struct error *err)
{
    struct settings with_terms = *f->settings;
    with_terms.ranking = f->blend.ranking;
    const struct export_opening bundle = {f->ckpt, &with_terms, .mmap = true, .build = "weights"};
    f->lists.settings = f->settings;
    f->lists.task = task_of(goal, f->settings);
    f->lists.source = &f->settings->data.eval;
    f->lists.goes_on = goes_on;
    enum status st = export_open_for_tests(&bundle, &f->lists.model, err);
    if (st == ST_OK) st = blend_fit(&f->lists, &f->blend, &f->fit, err);
    if (st == ST_OK) warn_of_early_rows(f);
    mtps_close(f->lists.model);
    return st;
}

/* ---- the result ---- */

static bool is_worse(const struct blend_fit *fit)
{
    return fit->fitted < fit->configured - 2 * fit->error;
}

static json_t *result_json(const struct feed *f)
{
    const struct summands *b = &f->blend;
    json_t *params = json_object();
    for (size_t j = 0; j < b->n; j++)
        if (b->params[j] != SIZE_MAX)
            json_object_set_new(params, b->ranking.params.key[b->params[j]], json_real(f->fit.weights[j]));
    return json_pack("{s:s, s:o, s:I, s:{s:f, s:f, s:f}, s:f, s:b}", "score", b->ranking.scores.key[b->score], "params",
                     params, "users", (json_int_t)f->fit.n_users, "recall", "configured", f->fit.configured, "fitted",
                     f->fit.fitted, "error", f->fit.error, "repeats", f->fit.repeats, "is_worse", is_worse(&f->fit));
}

static void print_result(const struct feed *f)
{
    const struct summands *b = &f->blend;
    const char **names = b->ranking.params.key;
    printf("%-24s %10s %10s\n", "", "configured", "fitted");
    for (size_t j = 0; j < b->n; j++)
        if (b->params[j] != SIZE_MAX)
            printf("%-24s %10.3g %10.3g\n", names[b->params[j]], b->ranking.value[b->params[j]], f->fit.weights[j]);
    printf("\nheld out  %+.5f ± %.5f in recall@%zu, from %.5f, by cross-validation over %zu users\nexport   ",
           f->fit.fitted - f->fit.configured, f->fit.error, f->settings->metrics.top_k.v[0], f->fit.configured,
           f->fit.n_users);
    for (size_t j = 0; j < b->n; j++)
        if (b->params[j] != SIZE_MAX)
            printf(" --set %s", shell_wordf("ranking.params.%s=%.3g", names[b->params[j]], f->fit.weights[j]).text);
    puts(is_worse(&f->fit) ? "\nThe configured weights did better, so keep them."
                           : "\nThese weights know the test rows, so judge them on later rows.");
}

static enum status show(const struct feed *f, bool as_json, struct error *err)
{
    if (as_json) return cli_print_json(result_json(f), JSON_REAL_PRECISION(6), err);
    print_result(f);
    return cli_flush(ST_OK, err);
}

int weights_fit_feed(const struct scoring_args *scoring, const struct goal_args *goal, struct settings *s,
                     const char *ckpt)
{
    struct feed f = {.settings = s, .ckpt = ckpt};
    struct error err = {0};
    struct job job;
    enum status st = find_model(&f, &err);
    if (st == ST_OK) st = find_blend(&f, goal, &err);
    st = job_open(&job, f.settings, scoring->servers, st, &err);
    if (st == ST_OK) st = check_rows(&f, &job, &err);
    int code = job_close(&job, st, &err);
    if (!code && f.lists.n_threads) {
        st = fit(&f, goal, &err);
        code = cli_finish(st == ST_OK ? show(&f, scoring->common.json, &err) : st, &err);
    }
    summands_close(&f.blend);
    mem_free(f.first_training);
    return code;
}
