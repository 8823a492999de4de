/* Scores held-out rows, fits the maps on them, and describes their effect. Maps are
 * always fitted on uncalibrated logits, and only the leader gets a result. */
#include "worker/calibrate/calibrator.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/os/terminal.h"
#include "common/base/text/text_table.h"
#include "model/assemble/factors.h"
#include "worker/calibrate/applied/kept_calibration.h"
#include "worker/calibrate/maps.h"
#include "worker/eval/evaluator.h"
#include "worker/calibrate/applied/session_calibration.h"

/* ---- fitting ---- */

void calibrator_add(struct histograms *t, const struct session *s, size_t by, const struct batch *b,
                    const float *logits)
{
    for (size_t k = 0; k < b->n_tasks; k++) {
        if (!calibration_covers(s->spec.settings, k)) continue;
        for (size_t i = 0, at = k; i < b->n_rows; i++, at += b->n_tasks) {
            uint64_t segment = session_segment(s, by, b, i);
            histograms_add(t, &(struct labelled_logit){k, by == SIZE_MAX ? NULL : &segment, logits[at], b->labels[at],
                                                       b->weights[at]});
        }
    }
}

/* How many rows of a task have each class, whatever their weights. A label between 0 and 1 counts for both. */
struct class_rows {
    _Atomic uint64_t positive, negative;
};

static void count_classes(struct class_rows *classes, const struct batch *b)
{
    for (size_t k = 0; k < b->n_tasks; k++) {
        uint64_t positive = 0, negative = 0;
        for (size_t at = k; at < b->n_rows * b->n_tasks; at += b->n_tasks) {
            positive += b->weights[at] > 0 && b->labels[at] > 0;
            negative += b->weights[at] > 0 && b->labels[at] < 1;
        }
        classes[k].positive += positive;
        classes[k].negative += negative;
    }
}

/* What a worker knows of the rows. After share_tally(), the leader knows it of all workers' rows. */
struct tally {
    size_t n_tasks;
    struct histograms histograms;
    struct evidence evidence;
    struct class_rows *own, *all; /* [n_tasks] of this worker, and of all */
    bool *can_fit;                /* [n_tasks] the rows have both classes */
    struct arena arena;
};

/* The histograms that one thread has filled. */
struct fitting {
    _Alignas(64) const struct session *session;
    size_t by;
    struct histograms histograms;
    struct tally *all; /* the whole worker's */
};

static enum status add_block(void *arg, UNUSED uint64_t block, const struct batch *b, const float *logits,
                             UNUSED struct error *err)
{
    struct fitting *f = arg;
    calibrator_add(&f->histograms, f->session, f->by, b, logits);
    count_classes(f->all->own, b);
    return ST_OK;
}

/* Moves a thread's histogram bins to the worker's once they are many. With many separately calibrated segments, each
 * thread would otherwise hold nearly all bins. */
static enum status limit_bins(void *arg, UNUSED uint64_t block, UNUSED const struct batch *b,
                              UNUSED const float *logits, UNUSED struct error *err)
{
    enum { MOST_THREAD_BINS = 1 << 15 };
    struct fitting *f = arg;
    if (f->histograms.places.n > MOST_THREAD_BINS) histograms_take(&f->all->histograms, &f->histograms);
    return ST_OK;
}

static enum status add_own_rows(const struct scorer_spec *raw, struct tally *all, struct error *err)
{
    const size_t n = threads_size(raw->threads);
    size_t by;
    ARENA_ARRAY(&all->arena, all->own, all->n_tasks);
    ARENA_ARRAY(&all->arena, all->all, all->n_tasks);
    ARENA_ARRAY(&all->arena, all->can_fit, all->n_tasks);
    TRY(arena_status(&all->arena, "the calibration", err));
    TRY(calibration_feature(raw->session->schema, &by, err));
    struct fitting *f = mem_array(n, sizeof *f);
    if (!f) return mem_error(err, "the calibration", n * sizeof *f);
    for (size_t i = 0; i < n; i++) f[i] = (struct fitting){.session = raw->session, .by = by, .all = all};
    const struct scorer_takers takers = {add_block, limit_bins, f, sizeof *f};
    const enum status st = scorer_run_in_threads(raw, NULL, &takers, err);
    for (size_t i = 0; i < n; i++) histograms_take(&all->histograms, &f[i].histograms);
    mem_free(f);
    return st;
}

static void add_classes(void *tally, void *sums)
{
    const struct tally *t = tally;
    struct class_rows *all = sums;
    for (size_t k = 0; k < t->n_tasks; k++) {
        all[k].positive += t->own[k].positive;
        all[k].negative += t->own[k].negative;
    }
}

static enum status share_tally(struct tally *t, const struct team *team, struct error *err)
{
    TRY(histograms_join(&t->histograms, team, &t->evidence, err));
    return team_fold(team, t->all, t->n_tasks * sizeof *t->all, add_classes, t, err);
}

/* Draws the maps of a task with few labels of one class towards its factor, which a calibration replaces. */
static void damp_task(const struct session *s, const struct tally *t, size_t task, const char *what,
                      struct calibration *c)
{
    const struct settings *settings = s->spec.settings;
    const uint64_t n_positive = t->all[task].positive, n_negative = t->all[task].negative;
    const uint64_t n_rarer = n_positive < n_negative ? n_positive : n_negative;
    const double share = t->can_fit[task] ? 10 * (double)n_rarer / (double)settings->calibration.min_rows : 0;
    if (share >= 1) return;
    maps_shrink(c, &t->evidence, task, share, s->factors ? s->factors->shift[task] : 0);
    if (!t->can_fit[task])
        log_line(LOG_WARN, "calibration",
                 "task %s is left as it is, because it has no positive or no negative labels in %s",
                 settings->tasks[task].name, what);
    else /* A rare task is no fault of a training, but `mtps calibrate` has not done all that it was asked. */
        log_line(s->spec.calibrates ? LOG_WARN : LOG_INFO, "calibration",
                 "task %s has only %" PRIu64 " %s labels in %s, fewer than a tenth of calibration.min_rows (%zu), "
                 "so it is calibrated only in part",
                 settings->tasks[task].name, n_rarer, n_rarer == n_positive ? "positive" : "negative", what,
                 settings->calibration.min_rows);
}

static enum status fit_maps(const struct session *s, struct tally *t, const char *what, struct calibration **out,
                            struct error *err)
{
    TRY(maps_fit(s->schema, &t->evidence, out, err));
    maps_warn_if_full(*out);
    for (size_t k = 0; k < t->n_tasks; k++) {
        t->can_fit[k] = maps_can_fit(&t->evidence, k);
        if ((*out)->maps[k] && !kept_calibration_applies(s, k, t->can_fit[k])) damp_task(s, t, k, what, *out);
    }
    return kept_calibration_join(s, t->can_fit, out, err);
}

enum status calibrator_fit(const struct scorer_spec *scorer, const char *what, struct calibration **out,
                           struct error *err)
{
    const struct team team = crew_team(scorer->crew);
    struct scorer_spec raw = *scorer;
    struct tally t = {.n_tasks = scorer->session->spec.settings->n_tasks};
    raw.uncalibrated = true;
    *out = NULL;
    enum status st = team_agree(&team, add_own_rows(&raw, &t, err), err);
    if (st == ST_OK) st = share_tally(&t, &team, err);
    if (st == ST_OK) st = team_agree(&team, team.self ? ST_OK : fit_maps(scorer->session, &t, what, out, err), err);
    histograms_close(&t.histograms);
    evidence_close(&t.evidence);
    arena_close(&t.arena);
    return st;
}

/* ---- before and after ---- */

static void set_number(json_t *object, const char *name, double v)
{
    if (isfinite(v)) json_object_set_new(object, name, json_real(v));
}

static json_t *metrics_json(const struct metric_result *m, bool has_tenths)
{
    json_t *all = json_object();
    set_number(all, "auc", m->auc);
    set_number(all, "logloss", m->logloss);
    set_number(all, "pcoc", m->pcoc);
    if (!has_tenths || m->rows < METRIC_TENTHS) return all;
    json_t *tenths = json_array();
    double distance = 0;
    for (const struct metric_tenth *t = m->tenths; t < m->tenths + METRIC_TENTHS; t++) {
        json_array_append_new(tenths, json_pack("[f, f]", t->prediction, t->label));
        distance += fabs(t->prediction - t->label);
    }
    set_number(all, "error", distance / METRIC_TENTHS);
    json_object_set_new(all, "tenths", tenths);
    return all;
}

json_t *calibrator_comparison(const struct calibration *c, const char *what, const struct metric_result *before,
                              const struct metric_result *after, bool measured)
{
    const struct settings *s = c->schema->settings;
    json_t *tasks = json_object();
    /* With `measured`, `before` and `after` have a result for every entry of s->scores. Otherwise they have one for
     * each task, which correspond to the first n_tasks entries of s->scores. */
    size_t n_results = measured ? s->n_scores : s->n_tasks;
    for (size_t k = 0; k < n_results; k++) {
        if (!c->maps[s->scores[k].task] || !after[k].rows) continue;
        json_object_set_new(tasks, s->scores[k].name,
                            json_pack("{s:o, s:o}", "before", metrics_json(&before[k], measured), "after",
                                      metrics_json(&after[k], measured)));
    }
    const char *by = c->by == SIZE_MAX ? NULL : c->schema->features[c->by].name;
    return json_pack("{s:s, s:s*, s:I, s:o}", "on", what, "by", by, "segments", (json_int_t)c->n_segments, "tasks",
                     tasks);
}

enum status calibrator_evaluate(const struct scorer_spec *scorer, const char *what, struct metric_result *results,
                                json_t **out, struct error *err)
{
    const struct team team = crew_team(scorer->crew);
    const struct session *s = scorer->session;
    *out = NULL;
    if (!s->calibration) return evaluate(scorer, results, err);
    const size_t n_scores = s->spec.settings->n_scores;
    const size_t n = n_scores * (1 + (scorer->members ? model_n_members(s->model) : 0));
    struct scorer_spec both = *scorer;
    both.also_uncalibrated = true;
    struct metric_result *all = mem_zeroed(n + n_scores, sizeof *all);
    enum status st = all ? ST_OK : mem_error(err, "results", n * sizeof *all);
    st = team_agree(&team, st, err);
    if (st == ST_OK) st = evaluate(&both, all, err);
    if (st == ST_OK && all) {
        memcpy(results, all, n * sizeof *all);
        if (!team.self) *out = calibrator_comparison(s->calibration, what, all + n, all, true);
    }
    mem_free(all);
    return st;
}

static const char *const names[] = {"pcoc", "logloss", "error"};

static void print_table(json_t *tasks)
{
    const size_t n = sizeof names / sizeof *names;
    struct text_table t = {0};
    const char *task;
    json_t *own;
    text_table_row(&t);
    text_table_cell(&t, "task");
    for (size_t i = 0; i < n; i++) text_table_cell(&t, "%s", names[i]);
    json_object_foreach (tasks, task, own) {
        text_table_row(&t);
        text_table_cell(&t, "%s", task);
        for (size_t i = 0; i < n; i++) {
            const json_t *before = json_object_get(json_object_get(own, "before"), names[i]);
            const json_t *after = json_object_get(json_object_get(own, "after"), names[i]);
            if (before && after)
                text_table_cell(&t, "%.5f -> %.5f", json_real_value(before), json_real_value(after));
            else
                text_table_cell(&t, "-");
        }
    }
    text_table_print(&t, stdout);
    text_table_free(&t);
}

static void print_task(const char *task, const json_t *own, FILE *to)
{
    fprintf(to, "  %-12s", task);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const json_t *before = json_object_get(json_object_get(own, "before"), names[i]);
        const json_t *after = json_object_get(json_object_get(own, "after"), names[i]);
        if (before && after)
            fprintf(to, "  %s %.5f -> %.5f", names[i], json_real_value(before), json_real_value(after));
    }
    fputc('\n', to);
}

void calibrator_print(json_t *comparison, FILE *to)
{
    const char *task, *by = json_string_value(json_object_get(comparison, "by"));
    json_int_t n = json_integer_value(json_object_get(comparison, "segments"));
    json_t *own;
    if (!comparison) return;
    fputs("before and after calibration", to);
    if (by) fprintf(to, " by %s (%lld segment%s)", by, (long long)n, n == 1 ? "" : "s");
    fprintf(to, ", on %s:\n", json_string_value(json_object_get(comparison, "on")));
    if (to == stdout && terminal_is_watched(STDOUT_FILENO)) {
        print_table(json_object_get(comparison, "tasks"));
        return;
    }
    json_object_foreach (json_object_get(comparison, "tasks"), task, own) print_task(task, own, to);
}
