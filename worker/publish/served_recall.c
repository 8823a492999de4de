#include "worker/publish/served_recall.h"

#include <math.h>
#include <string.h>

#include "common/base/log.h"
#include "common/config/config.h"
#include "common/store/ckpt/ckpt.h"
#include "data/raw/raw.h"
#include "serve/export/export.h"
#include "serve/score/list_recall.h"
#include "worker/session/signals.h"

/* Beyond so many rows, a sample of the users is measured. */
enum { MOST_POSITIVE_ROWS = 1 << 17, MOST_ROWS = 1 << 21 };

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

/* A bundle can leave out only those rows of the training files that the run itself has held out. */
static enum status check_held_out(const struct settings *now, const char *path,
                                  struct error *err)
{
    const struct source_cfg *eval = &now->data.eval;
    struct ckpt *ckpt;
    struct settings *then = NULL;
    size_t n_common = 0;
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = settings_parse(ckpt_meta(ckpt)->config, path, NULL, 0, &then, err);
    if (st == ST_OK) st = raw_common_files(&then->data.train, eval, &n_common, err);
    if (st == ST_OK && n_common &&
        !(then->data.eval.files.n &&
          is_same_text(then->data.eval.where.text, eval->where.text)))
        st = error_set(
            err, ST_USAGE,
            "these rows are in the training files, but are not the run's data.eval");
    settings_destroy(then);
    ckpt_close(ckpt);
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
    return signals_stopping() ? error_set(err, ST_STOPPED, "the job was asked to stop")
                              : ST_OK;
}

static uint64_t sampling_of(const struct session *s, uint64_t n_positive)
{
    uint64_t by_positive = n_positive / MOST_POSITIVE_ROWS;
    uint64_t by_all = dataset_rows(s->eval) / MOST_ROWS;
    return 1 + (by_positive > by_all ? by_positive : by_all);
}

static bool lacks_served(const struct metric_result *m)
{
    return m->retrieval.users && isnan(m->retrieval.served[0].recall);
}

static enum status measure_task(const struct session *s, struct list_recall_spec spec,
                                struct metric_result *m, struct error *err)
{
    struct list_recall found[MOST_TOP_K];
    spec.one_in = sampling_of(s, m->rows);
    TRY(list_recall_measure(&spec, found, err));
    for (size_t i = 0; i < m->n_top; i++) {
        m->retrieval.served[i].recall = found[i].recall;
        m->retrieval.served[i].ndcg = found[i].ndcg;
    }
    if (spec.one_in > 1)
        log_line(LOG_INFO, "eval",
                 "task %s: the served lists are measured for one in %llu of the users",
                 spec.settings->tasks[spec.task].name, (unsigned long long)spec.one_in);
    return ST_OK;
}

static enum status measure(const struct session *s, const char *ckpt,
                           struct metric_result *results, struct error *err)
{
    const struct settings *settings = s->spec.settings;
    const struct export_opening bundle = {ckpt, settings, .mmap = true,
                                          .build = "evaluation"};
    struct list_recall_spec spec = {.settings = settings,
                                    .task = settings->n_ranking_tasks,
                                    .source = &settings->data.eval,
                                    .n_threads = s->spec.threads,
                                    .goes_on = goes_on,
                                    .arg = &(struct progress){s->spec.net, 0}};
    if (!ckpt) return error_set(err, ST_NOINPUT, "the run has no checkpoint");
    TRY(check_held_out(settings, ckpt, err));
    enum status st = export_open_for_tests(&bundle, &spec.model, err);
    for (; st == ST_OK && spec.task < settings->n_tasks; spec.task++)
        if (lacks_served(&results[spec.task]))
            st = measure_task(s, spec, &results[spec.task], err);
    mtps_close(spec.model);
    return st;
}

void served_recall_measure(const struct session *session, const char *ckpt,
                           struct metric_result *results)
{
    const struct settings *settings = session->spec.settings;
    struct error why = {0};
    bool is_needed = false;
    for (size_t k = settings->n_ranking_tasks; k < settings->n_tasks; k++)
        is_needed |= lacks_served(&results[k]);
    if (is_needed && measure(session, ckpt, results, &why) != ST_OK)
        log_line(LOG_WARN, "eval", "the served lists cannot be measured: %s%s%s",
                 why.text, *why.hint ? "; " : "", why.hint);
}
