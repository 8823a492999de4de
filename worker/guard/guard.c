#include "worker/guard/guard.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/math/target.h"
#include "data/feature/ranking/ranking.h"
#include "model/metrics/progressive.h"
#include "worker/guard/fitness.h"
#include "worker/guard/profile.h"

enum { STATE_VERSION = 1 };
_Static_assert((int)SAMPLE_BATCH == (int)SCORE_BLOCK,
               "the scorer takes the sample's batches");

struct guard {
    struct scorer_spec spec;
    const struct settings *settings;
    size_t n_tasks;
    unsigned shift; /* of the pass's sample */
    struct progressive *progressive;
    struct metric_result *metrics;
    struct buffer
        late_rows; /* this worker's: an index in the sample, then n_tasks logits */
    /* The rest is the leader's. */
    struct baseline baseline;
    struct seen *seen;
    struct task_record *records; /* [n_tasks] */
    bool has_served;             /* some model has been fit */
    struct ranking *ranking;
    bool *offered; /* [ranking.n_scores] the last fit model had a score of this name */
    struct profile *profile;
    struct sample *sample;
    float *before, *late, *after; /* [SAMPLE_ROWS, n_tasks] logits (fitness.h) */
    struct scored_row *rows;      /* [SAMPLE_ROWS] of one task */
    struct task_scores *scores;   /* [n_tasks] */
    bool *withheld, *released;
    struct review review;
    struct arena arena;
};

static bool is_leader(const struct guard *g)
{
    return g->spec.crew->worker == 0;
}

static enum status fill(struct guard *g, struct error *err)
{
    const struct session *session = g->spec.session;
    size_t n_logits = SAMPLE_ROWS * g->n_tasks;
    ARENA_ARRAY(&g->arena, g->metrics, g->n_tasks);
    if (is_leader(g)) {
        ARENA_ARRAY(&g->arena, g->seen, 1);
        ARENA_ARRAY(&g->arena, g->records, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->before, n_logits);
        ARENA_ARRAY(&g->arena, g->late, n_logits);
        ARENA_ARRAY(&g->arena, g->after, n_logits);
        ARENA_ARRAY(&g->arena, g->rows, SAMPLE_ROWS);
        ARENA_ARRAY(&g->arena, g->scores, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->withheld, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->released, g->n_tasks);
        ARENA_ARRAY(&g->arena, g->offered, g->settings->ranking.scores.n + 1);
        TRY(ranking_create(g->settings, NULL, 0, &g->ranking, err));
        TRY(profile_create(session->schema, &g->profile, err));
        TRY(sample_create(session->schema, session->fit, &g->sample, err));
    }
    TRY(arena_status(&g->arena, "the guard", err));
    g->review = (struct review){.metrics = g->metrics,
                                .fit = true,
                                .withheld = g->withheld,
                                .released = g->released};
    return progressive_create(g->settings->tasks, g->n_tasks, &g->progressive, err);
}

enum status guard_create(const struct scorer_spec *spec, struct guard **out,
                         struct error *err)
{
    struct guard *g = mem_zeroed(1, sizeof *g);
    if (!g) return mem_error(err, "the guard", sizeof *g);
    g->spec = *spec;
    g->settings = spec->session->spec.settings;
    g->n_tasks = g->settings->n_tasks;
    enum status st = fill(g, err);
    if (st == ST_OK)
        *out = g;
    else
        guard_destroy(g);
    return st;
}

void guard_destroy(struct guard *g)
{
    if (!g) return;
    progressive_destroy(g->progressive);
    buffer_close(&g->late_rows);
    baseline_close(&g->baseline);
    ranking_destroy(g->ranking);
    profile_destroy(g->profile);
    sample_destroy(g->sample);
    arena_close(&g->arena);
    mem_free(g);
}

/* ---- state ---- */

static bool enforces_models(const struct guard *g)
{
    return g->settings->guard.models == GUARD_MODE_ENFORCE;
}

/* The name of a withheld task that a named score reads, or NULL. */
static const char *awaited_task(const struct guard *g, size_t score)
{
    for (size_t k = 0; k < g->n_tasks; k++)
        if (g->withheld[k] && ranking_uses_task(g->ranking, score, k))
            return g->settings->tasks[k].name;
    return NULL;
}

static size_t n_offered(const struct guard *g)
{
    size_t n = 0;
    for (size_t i = 0; i < g->ranking->n_scores; i++) n += g->offered[i];
    return n;
}

/* Clients rely on the served named scores, and on the first one as the default of ranking. */
static void keep_scores(struct guard *g)
{
    for (size_t i = 0; g->review.fit && i < g->ranking->n_scores; i++) {
        const char *task = awaited_task(g, i);
        if (!task || !(i == 0 ? n_offered(g) > 0 : g->offered[i])) continue;
        g->review.fit = false;
        snprintf(g->review.why, VERDICT_TEXT,
                 "clients need the score %s, but its new task %s is not fit yet",
                 g->settings->ranking.scores.key[i], task);
    }
    for (size_t i = 0; g->review.fit && i < g->ranking->n_scores; i++)
        g->offered[i] = !awaited_task(g, i);
}

/* Derives the review's decisions from the records. */
static void conclude(struct guard *g)
{
    bool held = false, any_served = false;
    for (size_t k = 0; k < g->n_tasks; k++) {
        held = held || g->records[k].state == TASK_HELD;
        g->withheld[k] =
            enforces_models(g) && g->has_served && g->records[k].state == TASK_NEW;
        any_served = any_served || !g->withheld[k];
    }
    g->review.fit = !enforces_models(g) || (!held && any_served);
    keep_scores(g);
}

void guard_pack(const struct guard *g, struct buffer *out)
{
    pack_u64(out, STATE_VERSION);
    pack_u64(out, g->has_served);
    pack_u64(out, g->n_tasks);
    for (size_t k = 0; k < g->n_tasks; k++) {
        pack_string(out, g->settings->tasks[k].name);
        pack_u64(out, profile_task_subject(g->profile, k));
        pack(out, &g->records[k], sizeof *g->records);
    }
    seen_pack(g->seen, out);
    baseline_pack(&g->baseline, out);
    for (size_t i = 0; i < g->ranking->n_scores; i++)
        if (g->offered[i]) pack_string(out, g->settings->ranking.scores.key[i]);
}

/* The names of the offered scores fill the rest of the state. */
static void unpack_offered(struct guard *g, struct unpacker *u)
{
    while (u->left && !u->bad) {
        const char *name = unpack_string(u);
        for (size_t i = 0; !u->bad && i < g->ranking->n_scores; i++)
            g->offered[i] |= !strcmp(name, g->settings->ranking.scores.key[i]);
    }
}

/* Clients rely on a served task's name, so a task whose definition has changed stays served. */
static void unpack_record(struct guard *g, struct unpacker *u, bool hot)
{
    const char *name = unpack_string(u);
    uint64_t subject = unpack_u64(u);
    const struct task_record *stored = unpack(u, 1, sizeof *stored);
    for (size_t k = 0; stored && k < g->n_tasks; k++) {
        struct task_record *r = &g->records[k];
        if (strcmp(name, g->settings->tasks[k].name) != 0) continue;
        *r = *stored;
        if (subject != profile_task_subject(g->profile, k))
            task_record_forget(r);
        else if (hot && r->state == TASK_TRUSTED)
            r->state = TASK_DOUBTED;
    }
}

enum status guard_unpack(struct guard *g, struct text bytes, bool hot, struct error *err)
{
    struct unpacker u = {bytes.s, bytes.n, false};
    bool known = unpack_u64(&u) == STATE_VERSION;
    g->has_served = unpack_u64(&u);
    for (uint64_t n = unpack_u64(&u); known && n && !u.bad; n--)
        unpack_record(g, &u, hot);
    if (known) seen_unpack(g->seen, &u);
    if (known) TRY(baseline_unpack(&g->baseline, &u, err));
    if (known) unpack_offered(g, &u);
    conclude(g);
    if (known && !u.bad) return ST_OK;
    error_set(err, ST_NOINPUT,
              "the guard's state in the checkpoint is damaged, or of a later release");
    return error_hint(err, ST_NOINPUT, "use the release that wrote the checkpoint");
}

/* ---- the sample ---- */

static enum status score_sample(struct guard *g, float *logits, struct error *err)
{
    size_t n;
    const struct batch *const *batches = sample_batches(g->sample, &n);
    return scorer_batches(&g->spec, batches, n, logits, err);
}

/* Fills g->rows with the sample's rows that count for the task, and returns their number. */
static size_t collect_rows(struct guard *g, size_t task)
{
    size_t n_batches, n = 0, at = task;
    const struct batch *const *batches = sample_batches(g->sample, &n_batches);
    for (size_t j = 0; j < n_batches; j++) {
        const struct batch *b = batches[j];
        for (size_t i = task; i < b->n_rows * g->n_tasks;
             i += g->n_tasks, at += g->n_tasks) {
            if (isnan(b->labels[i]) || b->weights[i] == 0) continue;
            double target =
                target_of_label(g->settings->tasks[task].loss, (double)b->labels[i],
                                b->durations ? (double)b->durations[i] : 1);
            g->rows[n++] = (struct scored_row){(float)target, b->weights[i],
                                               g->before[at], g->late[at], g->after[at]};
        }
    }
    return n;
}

/* ---- is the pass sound? ---- */

/* Only a model that is known to be good can tell something about the data. */
static void consult_model(struct guard *g)
{
    for (size_t k = 0; k < g->n_tasks; k++) {
        size_t n = g->records[k].state == TASK_TRUSTED ? collect_rows(g, k) : 0;
        g->scores[k] = task_scores_of(&g->settings->tasks[k], g->rows, n);
        /* Among sampled negatives, scores are far below the rate of the labels. */
        if (g->settings->data.negatives.decisive.n) g->scores[k].mean = 0;
    }
}

static enum status find_verdict(struct guard *g, uint64_t pass, enum guard_order order,
                                struct verdict *v, struct error *err)
{
    const struct guard_cfg *cfg = &g->settings->guard;
    const struct readings *readings;
    if (cfg->passes == GUARD_MODE_OFF) return ST_OK;
    struct overlap overlap = seen_overlap(g->seen, profile_sketch(g->profile));
    if (overlap.same && order != GUARD_ACCEPTED) {
        *v = (struct verdict){.aside = true, .rule = "duplicate"};
        snprintf(v->why, sizeof v->why, "it has the same rows as pass %" PRIu64,
                 overlap.pass);
        return ST_OK;
    }
    consult_model(g);
    TRY(profile_read(g->profile, g->seen, overlap, g->scores, &readings, err));
    if (order == GUARD_ACCEPTED) return baseline_approve(&g->baseline, readings, err);
    return baseline_judge(&g->baseline, pass, readings, cfg->patience, v, err);
}

/* A real change makes earlier losses useless as a standard. */
static void forget_losses(struct guard *g)
{
    for (size_t k = 0; k < g->n_tasks; k++)
        if (g->records[k].state != TASK_NEW) g->records[k].skill = (struct loss_pair){0};
}

static enum status judge(struct guard *g, uint64_t pass, enum guard_order order,
                         struct verdict *v, struct error *err)
{
    TRY(profile_measure(g->profile, g->spec.data, g->sample, err));
    TRY(score_sample(g, g->before, err));
    TRY(find_verdict(g, pass, order, v, err));
    if (g->settings->guard.passes != GUARD_MODE_ENFORCE) {
        v->aside = false;
        v->n_cleared = 0;
    }
    if (order != GUARD_DECIDE) v->aside = order == GUARD_WAS_ASIDE;
    if (!v->aside) profile_remember(g->profile, pass, g->seen);
    if (v->changed) forget_losses(g);
    return ST_OK;
}

enum status guard_judge(struct guard *g, uint64_t pass, struct dataset *data,
                        enum guard_order order, struct verdict *out, struct error *err)
{
    const struct team team = crew_team(g->spec.crew);
    *out = (struct verdict){0};
    g->spec.data = data;
    g->shift = sample_shift(dataset_rows(data));
    buffer_clear(&g->late_rows);
    TRY(team_agree(&team, is_leader(g) ? judge(g, pass, order, out, err) : ST_OK, err));
    return crew_tell(g->spec.crew, &out->aside, sizeof out->aside, "the guard's verdict",
                     err);
}

/* ---- is the model fit? ---- */

void guard_step(struct guard *g, const struct batch *b, const float *logits,
                uint64_t step, uint64_t n_steps)
{
    progressive_add(g->progressive, b->n_rows, logits, b->labels, b->weights,
                    b->durations);
    /* Dropout makes training's scores worse than those of the same model in serving. */
    if (2 * step < n_steps || model_has_dropout(g->spec.session->model)) return;
    for (size_t i = 0; i < b->n_rows; i++) {
        if (!sample_has(g->shift, b->row[i])) continue;
        pack_u64(&g->late_rows, b->row[i] >> g->shift);
        pack(&g->late_rows, logits + i * g->n_tasks, g->n_tasks * sizeof *logits);
    }
}

static enum status take_late_rows(void *arg, size_t from, struct text bytes,
                                  struct error *err)
{
    struct guard *g = arg;
    for (size_t i = 0; !from && i < SAMPLE_ROWS * g->n_tasks; i++) g->late[i] = NAN;
    for (struct unpacker u = {bytes.s, bytes.n, false}; u.left;) {
        uint64_t index = unpack_u64(&u);
        const float *logits = unpack(&u, g->n_tasks, sizeof *logits);
        if (!logits || index >= SAMPLE_ROWS)
            return error_set(err, ST_INTERNAL, "worker %zu has scores of other rows",
                             from);
        memcpy(g->late + index * g->n_tasks, logits, g->n_tasks * sizeof *logits);
    }
    return ST_OK;
}

static void review_task(struct guard *g, size_t k)
{
    const struct task_cfg *task = &g->settings->tasks[k];
    struct task_record *r = &g->records[k];
    struct task_evidence e;
    char why[VERDICT_TEXT / 2];
    bool is_new = r->state == TASK_NEW;
    task_evidence_of(task, g->rows, collect_rows(g, k), &e);
    /* Any first model is better than none. */
    bool exempt = !g->has_served || g->settings->guard.models == GUARD_MODE_OFF ||
                  settings_names_fit(&g->settings->guard.ignore, task->name);
    if (!g->has_served) r->state = TASK_TRUSTED;
    bool fit = exempt && e.finite;
    if (fit)
        *r = (struct task_record){.state = TASK_TRUSTED};
    else
        fit = task_is_fit(r, &e, g->settings->guard.tolerance, why, sizeof why);
    g->released[k] = fit && is_new && g->has_served;
    char *first = r->state == TASK_NEW ? g->review.waiting : g->review.why;
    if (!fit && !*first) snprintf(first, VERDICT_TEXT, "task %s %s", task->name, why);
}

static enum status review(struct guard *g, struct error *err)
{
    TRY(score_sample(g, g->after, err));
    g->review.why[0] = g->review.waiting[0] = '\0';
    for (size_t k = 0; k < g->n_tasks; k++) review_task(g, k);
    g->has_served = g->has_served || !g->review.why[0];
    conclude(g);
    return ST_OK;
}

enum status guard_review(struct guard *g, struct error *err)
{
    const struct team team = crew_team(g->spec.crew);
    TRY(progressive_take(g->progressive, &team, g->metrics, err));
    TRY(team_gather(&team, &g->late_rows, take_late_rows, g, err));
    return team_agree(&team, is_leader(g) ? review(g, err) : ST_OK, err);
}

const struct review *guard_latest(const struct guard *g)
{
    return &g->review;
}
