#include "cli/job/training/publish_result.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "cli/eval/against.h"
#include "cli/job/training/unseen_rows.h"
#include "common/base/os/address.h"
#include "common/kinds/loss.h"
#include "common/store/run_dir.h"
#include "model/assemble/calibration.h"
#include "serve/publish/version_writer.h"
#include "worker/report/statistics.h"
#include "worker/train_run.h"

struct publication {
    struct place *place;
    struct train_run *run;
    uint64_t step;
    json_t *result;
    struct mtps_model *served; /* the served version; NULL unless it may be compared */
    struct unseen_rows unseen;
    char flaw[512]; /* why the model is worse, or "" */
};

static double number_in(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return json_is_number(value) ? json_number_value(value) : (double)NAN;
}

/* ---- against a constant ---- */

/* Gives the name of a metric by which the task is clearly worse than a constant, or NULL. */
static const char *failed_metric(const struct settings *s, size_t task, const json_t *metrics, const json_t *statistics)
{
    const struct task_cfg *t = &s->tasks[task];
    const bool is_binary = loss_is_binary(t->loss);
    const double rows = number_in(metrics, "rows"),
                 positives = is_binary ? number_in(statistics, "positives") : rows / 2;
    if (!(rows >= EVIDENCE_LEAST_ROWS)) return NULL;
    const char *order = is_binary ? "auc" : "xauc", *loss = is_binary ? "logloss" : "rmse";
    const double error_of_guessing = sqrt(rows / (12 * positives * (rows - positives)));
    if (number_in(metrics, order) < 0.5 - CERTAIN_ALWAYS * error_of_guessing) return order;
    /* Compares the loss with a constant's only for log loss and squared error, without a listwise loss or an
     * uncalibrated expression. Other losses do not aim at the mean label, so even a good model may lose there. */
    if (t->list_weight > 0 || (t->loss_expression.text && !calibration_covers(s, task))) return NULL;
    if (!is_binary && !(loss_outputs_label(t->loss) && loss_entries[t->loss]->is_squared)) return NULL;
    const double tolerance = s->guard.tolerance;
    const double constant = number_in(statistics, is_binary ? "constant_logloss" : "constant_rmse");
    const double error = number_in(statistics, is_binary ? "logloss_error" : "rmse_error");
    return constant > 0 && number_in(metrics, loss) - CERTAIN_ALWAYS * error > constant * (1 + tolerance) ? loss : NULL;
}

static void judge_metrics(struct publication *p, const json_t *measured)
{
    const struct settings *s = p->run->settings;
    for (size_t k = 0; k < s->n_ranking_tasks && !*p->flaw; k++) {
        const struct task_cfg *t = &s->tasks[k];
        const json_t *metrics = json_object_get(json_object_get(measured, "eval"), t->name);
        const json_t *statistics = json_array_get(json_object_get(measured, "task_statistics"), k);
        const char *metric = failed_metric(s, k, metrics, statistics);
        if (metric && !settings_names_fit(&s->guard.ignore, t->name))
            snprintf(p->flaw, sizeof p->flaw, "task %s is clearly worse than a constant, with %s %.4g", t->name, metric,
                     number_in(metrics, metric));
    }
}

/* Compares the model's metrics with a constant's: those of data.eval or data.holdout in the result, or else those of
 * data.valid. */
static void compare_with_constant(struct publication *p)
{
    const struct train_run *r = p->run;
    if (json_object_get(p->result, "eval")) {
        judge_metrics(p, p->result);
    } else if (r->spec->session->valid && p->step && r->valid_step == p->step) {
        const struct metric_result *valid = r->spec->session->calibration ? r->results : r->valid;
        json_t *measured = json_pack("{s:o}", "eval", report_scores_json(r->settings, valid));
        statistics_add_json(r->settings, valid, measured);
        judge_metrics(p, measured);
        json_decref(measured);
    }
}

/* ---- against the served version ---- */

static void note_worse_task(struct publication *p, json_t *tasks, const char *rival)
{
    const char *name;
    const json_t *task;
    json_object_foreach (tasks, name, task)
        if (!*p->flaw && !strcmp(json_string_value(json_object_get(task, "verdict")), "worse"))
            snprintf(p->flaw, sizeof p->flaw, "task %s has %s %.4g on data.eval, and the %s model %.4g", name,
                     json_string_value(json_object_get(task, "metric")), number_in(task, "new"), rival,
                     number_in(task, rival));
}

/* Scores the test rows with the new and the served version. *findings stays NULL if no row can compare the two. */
static enum status score_both(const struct publication *p, json_t **findings, struct error *err)
{
    const struct session *session = p->run->spec->session;
    const struct staged_version *staged = publisher_staged(p->place->publisher);
    struct test_facts facts = {.rows = dataset_rows(session->eval), .log_end = -INFINITY};
    struct mtps_model *model;
    struct settings *s;
    TRY(from_bundle_open(staged->folder, MTPS_MMAP, &(struct common_args){0}, &model, &s, err));
    s->cluster.threads = threads_size(p->run->spec->threads);
    const struct against_spec spec = {.facts = &facts,
                                      .candidate = {model, s, &s->data.eval, .what = "data.eval"},
                                      .served = staged->served,
                                      .open_flags = MTPS_MMAP};
    enum status st = ST_OK;
    if (unseen_rows_find(&p->unseen, session, model, p->served, &facts.old_until))
        st = against_compare(&spec, findings, err);
    settings_destroy(s);
    mtps_close(model);
    return st;
}

static enum status compare_with_served(struct publication *p, bool *is_compared, struct error *err)
{
    json_t *findings = NULL;
    struct error why = {.text = "no test rows are known to be new to both"};
    /* Silences warnings while the rows are scored again, since the run's own evaluation has already given them. */
    job_log_level(p->place->job, LOG_ERROR);
    const enum status st = score_both(p, &findings, &why);
    job_log_level(p->place->job, (enum log_level)p->run->settings->log.level);
    if (st == ST_STOPPED || st == ST_NOMEM) return error_set(err, st, "%s", why.text);
    *is_compared = findings != NULL;
    if (!findings) log_line(LOG_INFO, "publish", "the model is not compared with the served one: %s", why.text);
    note_worse_task(p, json_object_get(findings, "tasks"), "served");
    note_worse_task(p, json_object_get(findings, "new_tasks"), "constant");
    json_decref(findings);
    return ST_OK;
}

/* ---- the whole ---- */

static bool is_judged(const struct publication *p)
{
    return p->run->settings->guard.models != GUARD_MODE_OFF && publisher_newest(p->place->publisher);
}

/* Opens the served version at the leader. One that cannot be opened is not compared. */
static void open_served(struct publication *p)
{
    const struct settings *s = p->run->settings;
    char copy[PATH_MAX];
    struct error why;
    if (!is_judged(p) || !strcmp(s->data.eval.files.n ? s->data.eval.files.v[0] : SOURCE_STREAM, SOURCE_STREAM)) return;
    const char *folder =
        address_is(s->follow.publish) ? run_dir_path(copy, s->run_dir, RUN_PUBLISHED) : s->follow.publish;
    if (loaded_open(folder, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &p->served, &why) != ST_OK) p->served = NULL;
}

static enum status write_version(const struct publication *p, bool is_staged, struct error *err)
{
    struct train_run *r = p->run;
    const struct publish_request request = {.session = r->spec->session,
                                            .client = r->spec->client,
                                            .step = p->step,
                                            .skew = &r->skew,
                                            .run_uuid = r->spec->run_uuid,
                                            .is_staged = is_staged,
                                            .has_packers = true};
    TRY(run_measure_skew(r, r->spec->session->calibration, err));
    TRY(publisher_publish(p->place->publisher, &request, err));
    return publisher_wait(p->place->publisher, err);
}

static void refuse(const struct publication *p)
{
    struct error *why = &p->place->refusal_error;
    p->place->refusal = error_set(why, ST_DATA, "--publish: %s goes on serving version %" PRIu64 ", because %s",
                                  p->run->settings->follow.publish, publisher_newest(p->place->publisher), p->flaw);
    error_hint(why, ST_DATA,
               "check the data; to publish this model anyway, repeat the command with --set guard.models=warn");
    json_object_del(p->result, "version");
}

static enum status judge_and_publish(void *publication, struct error *err)
{
    struct publication *p = publication;
    struct publisher *publisher = p->place->publisher;
    const bool is_staged = p->served != NULL;
    bool is_compared = false;
    if (is_staged) TRY(write_version(p, true, err));
    if (is_staged) TRY(compare_with_served(p, &is_compared, err));
    if (!is_compared && is_judged(p)) compare_with_constant(p);
    if (*p->flaw && p->run->settings->guard.models == GUARD_MODE_ENFORCE) {
        if (is_staged) publisher_discard(publisher);
        refuse(p);
        return ST_OK;
    }
    if (*p->flaw) log_line(LOG_WARN, "publish", "the served version is replaced, although %s", p->flaw);
    TRY(is_staged ? publisher_commit(publisher, err) : write_version(p, false, err));
    const uint64_t version = publisher_newest(publisher);
    if (is_staged) log_line(LOG_PIPED, "publish", "version=%" PRIu64 " step=%" PRIu64, version, p->step);
    json_object_set_new(p->result, "version", json_integer((json_int_t)version));
    return ST_OK;
}

enum status publish_result(void *place, struct train_run *r, uint64_t step, json_t *result, struct error *err)
{
    struct publication p = {.place = place, .run = r, .step = step, .result = result};
    struct session *session = r->spec->session;
    if (leads(r) && session->eval) open_served(&p);
    bool has_rival = p.served != NULL;
    enum status st = crew_tell(r->spec->crew, &has_rival, sizeof has_rival, "the served version", err);
    if (st == ST_OK && has_rival) st = unseen_rows_survey(session, p.served, &p.unseen, err);
    if (st == ST_OK) st = publisher_lead(session, judge_and_publish, &p, err);
    mtps_close(p.served);
    return st == ST_OK ? st : error_wrap(err, st, "--publish");
}
