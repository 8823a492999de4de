/* Is the model fit to be served? Collects the evidence that fitness.h weighs. */
#include <assert.h>
#include <math.h>
#include <stdio.h>

#include "common/kinds/loss.h"
#include "model/assemble/factors.h"
#include "worker/guard/guard_impl.h"

static bool enforces_models(const struct guard *g)
{
    return g->settings->guard.models == GUARD_MODE_ENFORCE;
}

/* The name of a withheld task that a named score reads, or NULL. */
static const char *awaited_task(const struct guard *g, size_t score)
{
    for (size_t k = 0; k < g->n_tasks; k++)
        if (g->withheld[k] && ranking_uses_task(g->ranking, score, k)) return g->settings->tasks[k].name;
    return NULL;
}

static size_t n_offered(const struct guard *g)
{
    size_t n = 0;
    for (size_t i = 0; i < g->ranking->n_scores; i++) n += g->offered[i];
    return n;
}

/* A named score cannot be served while it reads a new task that is not fit to be served yet. If clients rely on such
 * a score, this marks the whole model as unfit. They rely on every score that is served already, and on the first
 * score, which is the default for ranking. */
static void keep_scores(struct guard *g)
{
    for (size_t i = 0; g->review.fit && i < g->ranking->n_scores; i++) {
        const char *task = awaited_task(g, i);
        bool is_default = i == 0;
        bool is_relied_on = is_default ? n_offered(g) > 0 : g->offered[i];
        if (!task || !is_relied_on) continue;
        g->review.fit = false;
        snprintf(g->review.why, VERDICT_TEXT,
                 "clients need the score %s, but it reads the new task %s, "
                 "which is not fit to be served yet",
                 g->settings->ranking.scores.key[i], task);
    }
    if (!g->review.fit) return;
    for (size_t i = 0; i < g->ranking->n_scores; i++) g->offered[i] = !awaited_task(g, i);
}

/* Sets the decisions in g->review, such as whether the model is fit, from the states of all tasks. */
void guard_conclude(struct guard *g)
{
    bool held = false, any_served = false;
    g->review.sound = true;
    g->review.is_changed = false;
    for (size_t k = 0; k < g->n_tasks; k++) {
        held = held || g->records[k].state == TASK_HELD;
        g->review.is_changed |= g->records[k].state == TASK_DOUBTED;
        g->withheld[k] = enforces_models(g) && g->has_served && g->records[k].state == TASK_NEW;
        any_served = any_served || !g->withheld[k];
        if (g->records[k].is_unsound && !g->withheld[k]) g->review.sound = false;
    }
    g->review.is_held = enforces_models(g) && held;
    g->review.fit = !enforces_models(g) || (!held && any_served);
    keep_scores(g);
}

/* ---- is the model fit? ---- */

static bool has_dropout(const struct session *s)
{
    for (size_t t = 0; t < s->schema->n_tables; t++)
        if (s->schema->tables[t]->id_dropout > 0) return true;
    return model_has_dropout(s->model);
}

void guard_step(struct guard *g, const struct batch *b, const float *logits, uint64_t step, uint64_t n_steps)
{
    const struct factors *factors = g->spec.session->factors;
    progressive_add(g->progressive, b->n_rows, logits, b->labels, b->weights, b->durations,
                    factors ? factors->of_amount : NULL);
    pass_groups_add(&g->groups, g->spec.session, b, logits);
    /* In the second half of a pass, saves the logits that training has computed for the guard's sampled rows. They
     * show how well the model predicts those rows just before learning them. With dropout none are saved, since
     * dropout makes them worse than the served model's would be. */
    if (2 * step < n_steps || has_dropout(g->spec.session)) return;
    for (size_t i = 0; i < b->n_rows; i++) {
        if (!sample_has(g->shift, b->row[i])) continue;
        pack_u64(&g->late_rows, b->row[i] >> g->shift);
        pack(&g->late_rows, logits + i * g->n_tasks, g->n_tasks * sizeof *logits);
    }
}

/* Receives the logits that worker `from` saved during the second half of the pass, and stores them in g->late by
 * each row's index in the guard's sample. Worker 0's call comes first, and begins by filling g->late with NaN, which
 * means no logit. */
static enum status take_late_rows(void *arg, size_t from, struct text bytes, struct error *err)
{
    struct guard *g = arg;
    if (!from)
        for (size_t i = 0; i < SAMPLE_ROWS * g->n_tasks; i++) g->late[i] = NAN;
    for (struct unpacker u = {bytes.s, bytes.n, false}; u.left;) {
        uint64_t index = unpack_u64(&u);
        const float *logits = unpack(&u, g->n_tasks, sizeof *logits);
        if (!logits || index >= SAMPLE_ROWS)
            return error_set(err, ST_INTERNAL, "worker %zu has scores of other rows", from);
        memcpy(g->late + index * g->n_tasks, logits, g->n_tasks * sizeof *logits);
    }
    return ST_OK;
}

static struct standing standing_of(const struct contest_record *c, const char *task)
{
    struct standing s = {.has_lost = c && !c->matches};
    for (size_t i = 0; c && i < c->tasks.n; i++)
        if (!strcmp(c->tasks.v[i].task, task)) s.losses = c->tasks.v[i].sums;
    return s;
}

/* Forgets a task's usual ranking quality and recall, against which the guard judges new passes. After a hot start or
 * damage, the model may stay worse than it was, and sound passes would then look broken. This is needed even if the
 * guard checks only passes, and not models. */
static void forget_earlier_model(struct guard *g, size_t task)
{
    uint64_t subject = profile_task_subject(&g->settings->tasks[task]);
    baseline_forget(&g->baseline, RULE_SIGNAL, subject);
    baseline_forget(&g->baseline, RULE_RECALL, subject);
}

/* Collects what shows whether the pass has harmed task k. The scores that training gave in the pass's second half
 * come from the raw weights. So they are compared with the raw weights before the pass, and not with the running
 * mean of train.average_weights. That mean is less noisy, so every pass would seem to do harm. */
static void collect_evidence(struct guard *g, size_t k, struct task_evidence *e)
{
    const struct model_task *task = model_task(g->spec.session->model, k);
    task_evidence_of(task, g->rows, guard_collect_rows(g, k, g->before), e);
    if (!g->raw_before) return;
    struct task_evidence raw;
    task_evidence_of(task, g->rows, guard_collect_rows(g, k, g->raw_before), &raw);
    e->unlearnt = raw.unlearnt;
}

/* Judges whether task k is fit to be served after the pass, and updates its record. g->review keeps only two reasons
 * for failure: the first from a task that is already served, and the first from a new task. */
static void review_task(struct guard *g, size_t k, const struct contest_record *contest)
{
    const struct task_cfg *task = &g->settings->tasks[k];
    struct task_record *r = &g->records[k];
    struct task_evidence e;
    char why[VERDICT_TEXT / 2] = "";
    bool is_new = r->state == TASK_NEW;
    if (loss_is_retrieval(task->loss))
        retrieval_check_evidence(&g->retrieval, &e);
    else
        collect_evidence(g, k, &e);
    if (r->state != TASK_TRUSTED || task_is_harmed(&e, g->settings->guard.tolerance)) forget_earlier_model(g, k);
    /* A job's first model is exempt from the checks, because any model is better than none. So are the tasks of
     * guard.ignore. */
    bool is_ignored = settings_names_fit(&g->settings->guard.ignore, task->name);
    bool exempt = !g->has_served || g->settings->guard.models == GUARD_MODE_OFF || is_ignored;
    if (!g->has_served) r->state = TASK_TRUSTED;
    bool fit = exempt && e.finite;
    if (fit)
        *r = (struct task_record){.state = TASK_TRUSTED};
    else
        fit = task_is_fit(r, &e, standing_of(contest, task->name), g->settings->guard.tolerance, why, sizeof why);
    if (e.worth.rows > 0) r->is_unsound = is_ignored ? !e.finite : !task_is_sound(&e, g->settings->guard.tolerance);
    g->released[k] = fit && is_new && g->has_served;
    char *first = r->state == TASK_NEW ? g->review.waiting : g->review.why;
    if (fit || *first) return;
    if (*why)
        snprintf(first, VERDICT_TEXT, "task %s %s", task->name, why);
    else
        snprintf(first, VERDICT_TEXT, "%s", contest->why);
}

/* At the leader: scores the pass's sampled rows again, now that they are learnt, and judges whether each task is fit
 * to be served. Once a model has been found fit, the guard assumes that the job has a served one. */
static enum status review_model(struct guard *g, const struct contest_record *contest, struct error *err)
{
    assert(is_leader(g));
    TRY(guard_score_sample(g, g->after, err));
    g->review.why[0] = g->review.waiting[0] = '\0';
    for (size_t k = 0; k < g->n_tasks; k++) review_task(g, k, contest);
    g->has_served = g->has_served || !g->review.why[0];
    guard_conclude(g);
    return ST_OK;
}

enum status guard_review(struct guard *g, const struct contest_record *contest, struct error *err)
{
    const struct team team = crew_team(g->spec.crew);
    TRY(progressive_take(g->progressive, &team, g->metrics, err));
    TRY(pass_groups_take(&g->groups, g->spec.session, g->metrics, err));
    TRY(retrieval_check_after(&g->retrieval, &g->spec, err));
    for (size_t k = g->settings->n_ranking_tasks; k < g->n_tasks; k++)
        g->metrics[k] = g->retrieval.metrics[k - g->settings->n_ranking_tasks];
    TRY(team_gather(&team, &g->late_rows, take_late_rows, g, err));
    return team_agree(&team, is_leader(g) ? review_model(g, contest, err) : ST_OK, err);
}

const struct review *guard_latest(const struct guard *g)
{
    return &g->review;
}
