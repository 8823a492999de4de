#include "cli/job/training/old_model.h"

#include <assert.h>
#include <string.h>

#include "cli/job/scoring.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "data/prepared/fit/trained_model.h"
#include "data/prepared/learnt/stand_in.h"
#include "worker/calibrate/applied/session_calibration.h"
#include "worker/ckpt/needed_rows.h"
#include "worker/ckpt/saver.h"
#include "worker/eval/evaluator.h"
#include "worker/report/old_tasks.h"
#include "worker/state/part_functions.h"
#include "worker/vectors/fill.h"

struct measuring {
    struct job job;            /* a copy of the run's job, with the same ranks and the old model's settings */
    const struct session *run; /* the new run's session; NULL at a server */
    struct ckpt *ckpt;
    bool is_on_eval;       /* the model is measured on data.eval, not on data.valid */
    struct error obstacle; /* why there are no figures; else its text is empty */
};

/* ---- the rows ---- */

static bool can_be_read_again(const struct source_cfg *source)
{
    for (size_t i = 0; i < source->files.n; i++)
        if (!strcmp(source->files.v[i], SOURCE_STREAM)) return false;
    return source->command.n == 0;
}

/* Whether the run has test or validation rows on which the old model can be measured: they must be readable twice,
 * unlike a stream. It is false with data.holdout, whose first training measures the old model instead. */
static bool has_rows(const struct settings *s)
{
    const struct data_cfg *d = &s->data;
    if (s->holdout) return false;
    if (d->eval.files.n) return can_be_read_again(&d->eval);
    if (!d->valid.given) return false;
    if (d->valid.source.files.n) return can_be_read_again(&d->valid.source);
    return !d->one_pass && can_be_read_again(&d->train);
}

/* Returns the new run's data source `now`, with the settings by which the old model reads values. */
static struct source_cfg as_read_by(const struct source_cfg *then, struct source_cfg now)
{
    now.values = then->values;
    now.features = then->features;
    now.n_features = then->n_features;
    now.settings = then->settings;
    return now;
}

static void take_rows(const struct data_cfg *now, bool is_on_eval, struct data_cfg *then)
{
    then->cache = now->cache;
    then->one_pass = false;
    if (!then->group.text) then->group = now->group; /* with the new data.group, the old model gets a GAUC too */
    then->eval = as_read_by(&then->eval, now->eval);
    if (!is_on_eval) {
        then->holdout = now->holdout; /* lets the cached rows be reused: their key depends on data.holdout */
        then->valid = now->valid;
        then->valid.source = as_read_by(&then->train, now->valid.source);
        then->train = as_read_by(&then->train, now->train);
    }
    /* Points the old model's joins at the new run's event logs and side tables, since only those have the labels and
     * the items of the new rows. */
    if (now->n_joins != then->n_joins) return;
    for (size_t i = 0; i < now->n_joins; i++)
        if (!strcmp(now->joins[i].key.text, then->joins[i].key.text))
            then->joins[i].source.files = now->joins[i].source.files;
}

/* Makes the old model's counters continue from the states in its checkpoint, since the test rows come after the rows
 * that it was trained on. The states are loaded as for a hot start with unchanged settings, so that the prepared
 * rows are the same as that hot start's, and the cache can serve both. */
static enum status continue_counters(struct measuring *m, struct error *err)
{
    struct settings *then = m->job.settings, unchanged = *then;
    struct run_parts parts = {.settings = &unchanged};
    unchanged.hot_start = (struct hot_start_cfg){.mode = HOT_ALL};
    unchanged.pretrain.settings = NULL;
    TRY(carried_create(&then->data, then->arena, &parts.carried, err));
    return inherit_counters(&parts, m->ckpt, err);
}

static enum status read_settings(struct measuring *m, const char *path, const struct settings *now, struct error *err)
{
    TRY(ckpt_open_to_load(path, &m->ckpt, err));
    TRY(scoring_settings_from(&(struct common_args){0}, ckpt_meta(m->ckpt)->config, path, lists_of_ckpt(m->ckpt),
                              &m->job.settings, err));
    take_rows(&now->data, m->is_on_eval, &m->job.settings->data);
    m->job.settings->follow.enabled = false;
    if (m->job.is_server) return ST_OK;
    TRY(trained_model_attach_features(m->job.settings, m->ckpt, err));
    return m->is_on_eval ? stand_in_attach(m->job.settings, m->ckpt, err) : continue_counters(m, err);
}

static enum status prepare(struct measuring *m, const char *path, const struct settings *now, struct error *err)
{
    struct job *j = &m->job;
    TRY(job_agree(j, read_settings(m, path, now, err), "opening the old model", err));
    const struct session_spec data = {
        .settings = j->settings, .net = j->net, .uses = m->is_on_eval ? SESSION_EVAL : SESSION_VALID};
    TRY(job_data(j, &data, err));
    TRY(scoring_check_rows(j, path, NULL, err));
    return job_make_model(j, m->ckpt, err);
}

/* ---- the model ---- */

/* Loads the old model's checkpoint into the servers, with only the embedding rows of the ids in `data`. A retrieval
 * model scores the whole catalogue, so all its embedding rows are loaded. */
static enum status load(struct measuring *m, struct dataset *data, struct error *err)
{
    const struct job *j = &m->job;
    struct arena arena = {0};
    const struct wire_keys *keys = NULL;
    enum status st = j->settings->retrieve ? ST_OK : needed_rows_find(j->session, data, m->ckpt, &arena, &keys, err);
    if (st == ST_OK) st = saver_load_keys(j->session, j->client, m->ckpt, keys, err);
    arena_close(&arena);
    TRY(st);
    /* Adds the pretrained vectors from the side tables' current files. ST_DATA is ignored: the files are meant for
     * the new model, which checks them itself, and their vectors may have another width than the old model's. */
    st = vectors_refresh(j->session, j->client, m->ckpt, err);
    return st == ST_DATA ? ST_OK : st;
}

static enum status score(struct measuring *m, struct error *err)
{
    struct job *j = &m->job;
    const struct scorer_spec scorer = {.session = j->session,
                                       .data = m->is_on_eval ? j->session->eval : j->session->valid,
                                       .client = j->client,
                                       .crew = &j->crew,
                                       .threads = j->threads,
                                       .uncalibrated = !m->is_on_eval};
    enum status st = j->leader ? load(m, scorer.data, err) : ST_OK;
    if (st != ST_OK && !saver_may_be_damage(st)) return st;
    if (st != ST_OK) m->obstacle = *err; /* skips measuring; the hot start itself will report the damage */
    TRY(crew_tell(&j->crew, &st, sizeof st, "the old model's tables", err));
    if (st != ST_OK) return ST_OK;
    TRY(session_share_calibration(j->session, err));
    struct metric_result *results = mem_zeroed(j->settings->n_scores, sizeof *results);
    if (!results) return mem_error(err, "results", sizeof *results);
    st = evaluate(&scorer, results, err);
    if (st == ST_OK && j->leader) old_tasks_save(m->run, results);
    mem_free(results);
    return st;
}

static enum status measure(struct measuring *m, const char *path, const struct settings *now, struct error *err)
{
    struct job *j = &m->job;
    enum status st = prepare(m, path, now, err);
    if (st == ST_PEER || st == ST_STOPPED || st == ST_NOMEM) return st;
    if (st != ST_OK) {
        m->obstacle = *err;
        return ST_OK;
    }
    st = job_serve(j, err);
    if (!j->serving) return st;
    if (st == ST_OK && !j->is_server) st = score(m, err);
    return job_reset(j, job_outcome(j, st, err), err);
}

static void close_measuring(struct measuring *m)
{
    client_destroy(m->job.client);
    session_close(m->job.session);
    server_destroy(m->job.server);
    settings_destroy(m->job.settings);
    ckpt_close(m->ckpt);
}

enum status old_model_measure(struct job *j, const char *path, struct error *err)
{
    const struct settings *s = j->settings;
    assert(!j->serving && !j->server && !j->client);
    if (j->leader) old_tasks_forget(s->run_dir);
    if (!s->hot_start.from || !has_rows(s)) return ST_OK;
    bool applies = j->leader && path && old_tasks_exist(j->session) && (s->data.eval.files.n || j->session->valid);
    char *told = applies ? mem_strdup(path) : NULL;
    enum status st = job_tell(j, &told, err);
    struct measuring m = {*j, j->session, .is_on_eval = s->data.eval.files.n > 0};
    m.job.settings = NULL;
    m.job.session = NULL;
    if (st == ST_OK && told) {
        job_log_level(j, LOG_ERROR); /* the new run has already logged its warnings about these rows */
        st = measure(&m, told, s, err);
        job_log_level(j, (enum log_level)s->log.level);
    }
    if (j->leader && *m.obstacle.text)
        log_line(LOG_INFO, "hot", "the old model is not measured for comparison: %s", m.obstacle.text);
    j->serving = m.job.serving; /* the servers still serve only after a failure, which ends all ranks */
    if (!job_aborts(j, st)) close_measuring(&m);
    mem_free(told);
    return st;
}
