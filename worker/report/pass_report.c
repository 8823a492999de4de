/* Writes what happened to each pass. After a restart a pass may be reported a second time, so only its first report
 * is counted. */
#include "worker/report/pass_report.h"

#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/os/terminal.h"
#include "common/base/text/duration.h"
#include "common/base/text/raw_text.h"
#include "common/base/text/shell_quote.h"

struct pass_report {
    struct report *report;
    struct prometheus *prometheus;
    const struct settings *settings;
    uint64_t version; /* the last version that was reported */
    bool is_news;     /* the current pass is reported for the first time, also across restarts */
    struct buffer text;
    uint64_t n_lost; /* consecutive passes with a recall below that of the recently popular items */
};

enum status pass_report_open(struct report *report, struct prometheus *prometheus, const struct settings *s,
                             struct pass_report **out, struct error *err)
{
    struct pass_report *r = mem_alloc(sizeof *r);
    if (!r) return mem_error(err, "the report of passes", sizeof *r);
    *r = (struct pass_report){.report = report, .prometheus = prometheus, .settings = s};
    *out = r;
    return ST_OK;
}

void pass_report_close(struct pass_report *r)
{
    if (!r) return;
    buffer_close(&r->text);
    mem_free(r);
}

static double lag_of(const struct pass_summary *p)
{
    return fmax(round(p->lag_s * 1e3) / 1e3, 0);
}

/* ---- Prometheus ---- */

static void set_withheld(const struct pass_report *r, const struct review *review)
{
    for (size_t k = 0; k < r->settings->n_tasks; k++)
        prometheus_set(r->prometheus, PROM_WITHHELD, r->settings->tasks[k].name, review->withheld[k]);
}

static void set_tasks(const struct pass_report *r, const struct review *review)
{
    struct prometheus *p = r->prometheus;
    prometheus_clear_tasks(p);
    set_withheld(r, review);
    for (size_t k = 0; k < r->settings->n_tasks; k++) {
        const struct metric_result *m = &review->metrics[k];
        const char *task = r->settings->tasks[k].name;
        prometheus_set(p, PROM_AUC, task, m->auc);
        prometheus_set(p, PROM_GAUC, task, m->gauc);
        prometheus_set(p, PROM_LOGLOSS, task, m->logloss);
        prometheus_set(p, PROM_PCOC, task, m->pcoc);
        prometheus_set(p, PROM_MAE, task, m->mae);
        prometheus_set(p, PROM_RMSE, task, m->rmse);
        if (m->retrieval.users) {
            prometheus_set(p, PROM_RECALL, task, m->top[0].recall);
            prometheus_set(p, PROM_POPULAR_RECALL, task, m->retrieval.popular[0].recall);
            prometheus_set(p, PROM_LATELY_RECALL, task, m->retrieval.lately[0].recall);
        }
        prometheus_set(p, PROM_LABEL_MEAN, task, m->label_mean);
    }
}

/* Updates a Prometheus gauge that counts consecutive passes of some kind. A pass that is reported again does not add
 * to it, but shows that it is at least 1. */
static void count_in_a_row(const struct pass_report *r, enum prometheus_family family, bool continues)
{
    double before = prometheus_get(r->prometheus, family);
    double after = r->is_news ? before + 1 : fmax(before, 1);
    prometheus_set(r->prometheus, family, "", continues ? after : 0);
}

/* Updates the Prometheus metrics after a pass. The model's quality is updated for every learnt pass. The pass's
 * number and time are updated only when it is reported for the first time. The lag, the backlog and the totals of
 * passes and rows also need a pass that is not replayed from the journal. */
static void update_metrics(const struct pass_report *r, const struct pass_summary *pass)
{
    struct prometheus *p = r->prometheus;
    bool aside = pass->verdict->aside;
    if (!aside) set_tasks(r, pass->review);
    if (!aside) count_in_a_row(r, PROM_HELD_IN_A_ROW, !pass->review->fit);
    if (!r->is_news) return;
    count_in_a_row(r, PROM_SET_ASIDE_IN_A_ROW, aside);
    prometheus_set(p, PROM_PASS, "", fmax((double)pass->pass, prometheus_get(p, PROM_PASS)));
    prometheus_set(p, PROM_PASS_TIME, "", pass->time);
    if (pass->replayed) return;
    prometheus_set(p, PROM_LAG, "", lag_of(pass));
    prometheus_set(p, PROM_BACKLOG, "", (double)pass->backlog);
    prometheus_add(p, aside ? PROM_SET_ASIDE : PROM_LEARNT, 1);
    prometheus_add(p, PROM_ROWS, aside ? 0 : (double)pass->rows);
}

/* ---- metrics.jsonl ---- */

/* JSON strings must be UTF-8, which a file name or a truncated line need not be. */
static void set_text(json_t *line, const char *key, const char *text)
{
    char escaped[4 * VERDICT_TEXT];
    if (!text || !*text || !json_object_set_new(line, key, json_string(text))) return;
    raw_text_print(raw_text_of(text), VERDICT_TEXT / 2, escaped, sizeof escaped);
    json_object_set_new(line, key, json_string(escaped));
}

static json_t *tasks_json(const struct settings *s, const struct metric_result *metrics)
{
    json_t *tasks = json_object();
    for (size_t k = 0; k < s->n_tasks; k++) {
        json_t *own = report_metric_json(&metrics[k]);
        if (isfinite(metrics[k].label_mean)) json_object_set_new(own, "label_mean", json_real(metrics[k].label_mean));
        json_object_set_new(tasks, s->tasks[k].name, own);
    }
    return tasks;
}

static json_t *events_json(struct event_tallies events)
{
    json_t *all = json_array(), *one;
    for (size_t i = 0; i < events.n; i++)
        if (codec_to_json(&EVENT_TALLY_CODEC, &events.v[i], &one, NULL) == ST_OK) json_array_append_new(all, one);
    return all;
}

static void add_review(const struct pass_report *r, const struct review *review, json_t *line)
{
    json_object_set_new(line, "tasks", tasks_json(r->settings, review->metrics));
    json_object_set_new(line, "held", json_integer(!review->fit));
    set_text(line, "model_why", review->why);
    set_text(line, "waiting", review->waiting);
}

static void write_line(const struct pass_report *r, const struct pass_summary *p)
{
    json_t *line = json_pack("{s:I, s:I, s:I, s:i, s:I, s:b, s:b}", "pass", (json_int_t)p->pass, "rows",
                             (json_int_t)p->rows, "bad_rows", (json_int_t)p->bad_rows, "aside", (int)p->verdict->aside,
                             "version", (json_int_t)p->version, "accepted", p->accepted, "replayed", p->replayed);
    if (!line) return;
    set_text(line, "file", p->file);
    set_text(line, "why", p->verdict->why);
    if (p->events.n) json_object_set_new(line, "events", events_json(p->events));
    if (!p->replayed) {
        json_object_set_new(line, "lag_s", json_real(lag_of(p)));
        json_object_set_new(line, "backlog", json_integer((json_int_t)p->backlog));
    }
    if (!p->verdict->aside) add_review(r, p->review, line);
    if (!p->verdict->aside && p->calibrated) json_object_set(line, "calibrated", p->calibrated);
    report_line(r->report, "pass", p->step, line);
}

/* ---- the log ---- */

/* Warns about a pass. A restart repeats the passes after its checkpoint, which must not raise their alerts again. */
PRINTF_LIKE(3, 4)
static void warn(const struct pass_report *r, enum notice_kind kind, const char *fmt, ...)
{
    char text[2 * PATH_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (r->is_news)
        notice(kind, "%s", text);
    else
        log_line(LOG_WARN, "guard", "%s", text);
}

static void log_verdict(const struct pass_report *r, const struct pass_summary *p)
{
    const struct verdict *v = p->verdict;
    if (v->aside)
        warn(r, NOTICE_PASS_SET_ASIDE,
             "pass %" PRIu64 " (%s) is set aside: %s. To learn it: mtps passes accept %s "
             "%" PRIu64,
             p->pass, p->file, v->why, shell_word(r->settings->run_dir).text, p->pass);
    else if (v->changed)
        warn(r, NOTICE_CHANGE_ACCEPTED, "pass %" PRIu64 " (%s) confirms a lasting change: %s", p->pass, p->file,
             v->why);
    else if (v->why[0])
        warn(r, NOTICE_PASS_SUSPECT, "pass %" PRIu64 " (%s) looks broken, but is learnt: %s", p->pass, p->file, v->why);
}

static void log_review(const struct pass_report *r, const struct pass_summary *p)
{
    const struct review *review = p->review;
    if (review->why[0])
        warn(r, review->fit ? NOTICE_PASS_SUSPECT : NOTICE_MODEL_HELD, "the model after pass %" PRIu64 " %s: %s",
             p->pass, review->fit ? "looks worse than the one before" : "is not published", review->why);
    else if (review->fit && prometheus_get(r->prometheus, PROM_HELD_IN_A_ROW) > 0)
        log_line(LOG_INFO, "guard", "the model after pass %" PRIu64 " is fit again", p->pass);
    if (review->waiting[0]) log_line(LOG_INFO, "guard", "the new %s", review->waiting);
    for (size_t k = 0; k < r->settings->n_tasks; k++)
        if (review->released[k])
            log_line(LOG_INFO, "guard", "the new task %s is fit to be served after pass %" PRIu64,
                     r->settings->tasks[k].name, p->pass);
}

static void print_lists(struct buffer *b, const struct metric_result *m)
{
    buffer_printf(b, " list_auc %.4f", m->lists.auc);
    if (isfinite(m->lists.mrr)) buffer_printf(b, " mrr %.4f", m->lists.mrr);
    if (m->n_top) buffer_printf(b, " ndcg@%zu %.4f", m->top[0].k, m->top[0].ndcg);
}

/* Logs the metrics of a pass. With LOG_BRIEF, a ranking task has only its first figure. */
static void log_metrics(struct pass_report *r, const struct pass_summary *p, enum log_level level)
{
    char lag[DURATION_SIZE];
    struct buffer *b = &r->text;
    buffer_clear(b);
    buffer_printf(b, "pass %" PRIu64 ":", p->pass);
    for (size_t k = 0; k < r->settings->n_tasks; k++) {
        const struct metric_result *m = &p->review->metrics[k];
        if (m->rows) buffer_printf(b, "  %s", r->settings->tasks[k].name);
        if (isfinite(m->auc)) buffer_printf(b, " auc %.4f", m->auc);
        if (level == LOG_BRIEF && isfinite(m->auc)) continue;
        if (isfinite(m->logloss)) buffer_printf(b, " logloss %.4f", m->logloss);
        if (isfinite(m->rmse)) buffer_printf(b, " rmse %.4g", m->rmse);
        if (level == LOG_BRIEF && !m->retrieval.users) continue;
        if (isfinite(m->pcoc)) buffer_printf(b, " pcoc %.2f", m->pcoc);
        if (isfinite(m->gauc)) buffer_printf(b, " gauc %.4f", m->gauc);
        if (m->lists.n) print_lists(b, m);
        if (m->retrieval.users)
            buffer_printf(b, " recall@%zu %.4f popular %.4f lately %.4f", m->top[0].k, m->top[0].recall,
                          m->retrieval.popular[0].recall, m->retrieval.lately[0].recall);
    }
    if (!p->replayed) buffer_printf(b, "  lag %s", duration_text(lag_of(p), lag));
    if (p->version && !p->replayed) buffer_printf(b, "  version %" PRIu64, p->version);
    if (!b->failed) log_line(level, "metrics", "%s", b->text);
}

/* Warns once the model's recall has been below that of the recently popular items in PATIENCE passes in a row. Fewer
 * prove little: a young model loses for some passes, and any model may by chance. There is no warning with a named
 * score, because the served lists then differ from those measured here. */
static void warn_of_losing(struct pass_report *r, const struct pass_summary *p)
{
    enum { PATIENCE = 12 };
    const struct settings *s = r->settings;
    if (!s->retrieve || s->ranking.scores.n) return;
    const struct metric_result *m = &p->review->metrics[s->n_ranking_tasks];
    if (!m->retrieval.users) return;
    r->n_lost = m->top[0].recall < m->retrieval.lately[0].recall ? r->n_lost + 1 : 0;
    if (r->n_lost == PATIENCE)
        log_line(
            LOG_WARN, "metrics",
            "pass %" PRIu64
            ": the model's lists have a lower recall than the items that are popular lately, as in the %d passes before; docs/serve/retrieval.md says what helps",
            p->pass, PATIENCE - 1);
}

/* ---- passes ---- */

void pass_report_resume(struct pass_report *r, uint64_t pass, double time, const struct review *review)
{
    struct prometheus *p = r->prometheus;
    set_withheld(r, review);
    count_in_a_row(r, PROM_HELD_IN_A_ROW, !review->fit);
    /* If an earlier start of the job has left Prometheus metrics, they are kept. Their pass number tells which
     * passes were already reported, so that none counts twice. */
    if (prometheus_get(p, PROM_PASS) > 0) return;
    prometheus_set(p, PROM_PASS, "", (double)pass);
    prometheus_set(p, PROM_PASS_TIME, "", time);
}

void pass_report_add(struct pass_report *r, const struct pass_summary *p)
{
    r->is_news = !p->replayed || (double)p->pass > prometheus_get(r->prometheus, PROM_PASS);
    r->version = p->version;
    log_verdict(r, p);
    if (!p->verdict->aside) {
        log_metrics(r, p, LOG_PIPED);
        if (terminal_is_watched(STDERR_FILENO)) log_metrics(r, p, LOG_BRIEF);
        log_review(r, p);
        warn_of_losing(r, p);
    }
    update_metrics(r, p);
    prometheus_write(r->prometheus);
    write_line(r, p);
    report_trim(r->report, r->settings->follow.journal_bytes);
}

void pass_report_version(struct pass_report *r, uint64_t step, uint64_t version)
{
    if (version == r->version) return;
    r->version = version;
    report_line(r->report, "version", step, json_pack("{s:I}", "version", (json_int_t)version));
}
