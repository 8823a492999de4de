#include "worker/publish/served_recall.h"

#include <math.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/smaller.h"
#include "common/config/config.h"
#include "common/config/seen.h"
#include "common/store/ckpt/ckpt.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/raw/listing/present_paths.h"
#include "data/raw/raw.h"
#include "serve/export/export.h"
#include "serve/score/list_recall.h"
#include "worker/client/client_vectors.h"
#include "worker/session/signals.h"

/* If the test set has more positive rows, or more rows in all, than these limits, the served recall is measured on
 * only a sample of its users. */
enum { MOST_POSITIVE_ROWS = 1 << 17, MOST_ROWS = 1 << 21 };

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

static enum status read_settings(const char *path, const char *home, struct settings **out, struct error *err)
{
    struct ckpt *ckpt;
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = present_paths_parse(ckpt_meta(ckpt)->config, path, NULL, 0, out, err);
    ckpt_close(ckpt);
    return st == ST_OK ? present_paths_anchor(*out, home, err) : st;
}

/* Refuses to measure on test rows that lie in the training files, unless they are exactly the run's own data.eval. A
 * bundle's counters cover the training files, and can leave out only the rows of data.eval, so any other test rows
 * would leak into them. */
static enum status check_held_out(const struct source_cfg *eval, const struct data_cfg *trained, struct error *err)
{
    size_t n_common = 0;
    TRY(raw_common_files(&trained->train, eval, &n_common, err));
    bool is_own = trained->eval.files.n && is_same_text(trained->eval.where.text, eval->where.text);
    if (!n_common || is_own) return ST_OK;
    return error_set(err, ST_USAGE, "these rows are in the training files, but are not the run's data.eval");
}

enum status served_recall_check_rows(const struct settings *s, const char *ckpt, struct error *err)
{
    struct settings *trained = NULL;
    enum status st = read_settings(ckpt, s->home, &trained, err);
    if (st == ST_OK) st = check_held_out(&s->data.eval, &trained->data, err);
    settings_destroy(trained);
    return st;
}

struct progress {
    struct transport *net; /* or NULL */
    uint64_t n;
};

static enum status goes_on(void *progress, struct error *err)
{
    struct progress *p = progress;
    if (p->net) transport_progress(p->net, ++p->n);
    return signals_stopping() ? error_set(err, ST_STOPPED, "the job was asked to stop") : ST_OK;
}

static bool lacks_served(const struct metric_result *m)
{
    return m->retrieval.users && isnan(m->retrieval.served[0].recall);
}

/* Whether users may return to the same items often enough for the recall on such repeats to be worth measuring. The
 * evaluation counts repeats only if it filters all seen items out of its lists. Otherwise their share is unknown,
 * and the answer is yes. */
static bool may_repeat(const struct settings *s, const struct metric_result *results)
{
    const struct metric_retrieval *r = &results[s->n_ranking_tasks].retrieval;
    if (!r->users || !s->data.user.text) return false;
    return s->retrieve->keep_seen || !seen_items(&s->data) || r->seen >= LIST_LEAST_REPEATS;
}

static double latest_known_time(const struct catalogue *c)
{
    double time = fmax(catalogue_last_time(c), catalogue_last_time(catalogue_rest(c, REST_BEFORE_EVAL)));
    return isfinite(time) ? time : (double)INFINITY;
}

static uint64_t sampling_of(const struct session *s, const struct metric_result *results, size_t task)
{
    uint64_t by_positive = results[task].rows / MOST_POSITIVE_ROWS;
    uint64_t by_all = dataset_rows(s->eval) / MOST_ROWS;
    uint64_t one_in = 1 + (by_positive > by_all ? by_positive : by_all);
    if (one_in > 1)
        log_line(LOG_INFO, "eval", "task %s: the served lists are measured for one in %llu of the users",
                 s->spec.settings->tasks[task].name, (unsigned long long)one_in);
    return one_in;
}

/* Measures the recall of the served recommendations for the retrieval task spec.task. The same recommendations are
 * also used to measure the tasks after it, up to LIST_MOST_TASKS tasks in all. */
static enum status measure_tasks(const struct session *s, struct list_recall_spec spec, struct metric_result *results,
                                 struct error *err)
{
    struct list_recall found;
    spec.n_later = smaller(spec.settings->n_tasks - spec.task, LIST_MOST_TASKS) - 1;
    spec.one_in = sampling_of(s, results, spec.task);
    for (size_t i = 0; i < spec.n_later; i++) spec.later_one_in[i] = sampling_of(s, results, spec.task + 1 + i);
    TRY(list_recall_measure(&spec, &found, err));
    if (spec.settings->retrieve->candidates.n && !spec.settings->split_by && found.early > LIST_MOST_EARLY)
        log_line(LOG_WARN, "eval",
                 "%.0f %% of the test rows are older than the newest training row, so the feed's "
                 "counts may include them and its figures may be too good; test on later rows",
                 100 * found.early);
    if (lacks_served(&results[spec.task])) results[spec.task].retrieval.served_error = found.error;
    for (size_t i = 0; i <= spec.n_later; i++) {
        struct metric_result *m = &results[spec.task + i];
        if (lacks_served(m)) memcpy(m->retrieval.served, found.served[i], sizeof found.served[i]);
    }
    results[spec.task].retrieval.repeats = found.repeats;
    return ST_OK;
}

static enum status measure(const struct session *s, const char *ckpt, struct metric_result *results, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct export_opening bundle = {ckpt, settings, .mmap = true, .build = "evaluation"};
    struct settings *trained = NULL;
    if (!ckpt) return error_set(err, ST_NOINPUT, "the run has no checkpoint");
    TRY(read_settings(ckpt, s->spec.settings->home, &trained, err));
    struct list_recall_spec spec = {.settings = settings,
                                    .task = settings->n_ranking_tasks,
                                    .source = &settings->data.eval,
                                    .trained = may_repeat(settings, results) ? trained : NULL,
                                    .trained_until = latest_known_time(s->catalogue),
                                    .n_threads = s->spec.threads,
                                    .goes_on = goes_on,
                                    .arg = &(struct progress){s->spec.net, 0}};
    enum status st = check_held_out(spec.source, &trained->data, err);
    if (st == ST_OK) st = export_open_for_tests(&bundle, &spec.model, err);
    for (; st == ST_OK && spec.task < settings->n_tasks; spec.task += LIST_MOST_TASKS) {
        st = measure_tasks(s, spec, results, err);
        spec.trained = NULL;
    }
    mtps_close(spec.model);
    settings_destroy(trained);
    return st;
}

enum status served_recall_make_room(const struct session *session, struct client *client, struct error *err)
{
    static const uint64_t no_key;
    uint64_t removed = 0;
    for (size_t t = 0; session->catalogue && t < session->tables->n; t++)
        if (session->tables->is_given[t])
            TRY(client_keep_rows(client, t, (struct wire_keys){0, &no_key}, &removed, err));
    return ST_OK;
}

void served_recall_measure(const struct session *session, const char *ckpt, struct metric_result *results)
{
    const struct settings *settings = session->spec.settings;
    struct error why = {0};
    bool is_needed = false;
    if (!settings->retrieve) return;
    for (size_t k = settings->n_ranking_tasks; k < settings->n_tasks; k++) is_needed |= lacks_served(&results[k]);
    if (!is_needed && !may_repeat(settings, results)) return;
    if (measure(session, ckpt, results, &why) == ST_OK) return;
    if (is_needed)
        log_line(LOG_WARN, "eval", "the served lists cannot be measured: %s%s%s", why.text, *why.hint ? "; " : "",
                 why.hint);
    else
        log_line(LOG_INFO, "eval", "the feed is not compared with the users' own items: %s", why.text);
}
