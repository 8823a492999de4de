#include "cli/retrain/doubted_labels.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "data/feature/expr/expr.h"
#include "model/assemble/factors.h"

#define WHAT "the scores of the test rows"

/* ---- labels that counters count ---- */

/* Whether two expressions read a common column. A text that is no expression is the name of a column. */
static bool share_column(const struct text_cfg *a, const struct text_cfg *b)
{
    struct expr *x = NULL, *y = NULL;
    if (!a->text || !b->text) return false;
    bool shares = !strcmp(a->text, b->text);
    if (expr_parse(a, NULL, 0, &x, NULL) == ST_OK && expr_parse(b, NULL, 0, &y, NULL) == ST_OK)
        for (size_t i = 0; i < expr_n_columns(x); i++)
            for (size_t k = 0; k < expr_n_columns(y); k++) shares |= !strcmp(expr_column(x, i), expr_column(y, k));
    expr_destroy(x);
    expr_destroy(y);
    return shares;
}

/* Whether a counter other than a history reads a column of the label. A history that lacks a day is only a little
 * stale, but a count or a mean shifts every score. */
static bool is_counted(const struct data_cfg *d, const struct text_cfg *label)
{
    for (const struct counter_cfg *c = d->counters; c < d->counters + d->n_counters; c++)
        if (c->kind != COUNTER_LIST &&
            (share_column(label, &c->mean) || share_column(label, &c->sum) || share_column(label, &c->where)))
            return true;
    return false;
}

/* ---- the test ---- */

/* This worker's share of the test rows in one task. */
struct task_rows {
    bool is_wanted;
    struct judged_row *v;
    size_t n, capacity;
    struct judging judging;
};

struct scoring {
    const struct session *session;
    struct task_rows *tasks; /* [n_ranking_tasks] */
};

static enum status take_block(void *scoring, UNUSED uint64_t block, const struct batch *b, const float *logits,
                              struct error *err)
{
    const struct scoring *c = scoring;
    const struct session *s = c->session;
    for (size_t k = 0; k < s->spec.settings->n_ranking_tasks; k++) {
        struct task_rows *t = &c->tasks[k];
        if (!t->is_wanted) continue;
        TRY(ARRAY_NEED(t->v, t->capacity, t->n + b->n_rows, WHAT, err));
        for (size_t row = 0; row < b->n_rows; row++) {
            const size_t at = (row * b->n_tasks) + k;
            const float score = scorer_value(s, b, row, k, logits[at]);
            t->v[t->n++] =
                (struct judged_row){.label = b->labels[at],
                                    .weight = b->weights[at],
                                    .duration = b->durations ? b->durations[at] : 0,
                                    .candidate = factors_for_loss(s->factors, k, t->judging.task->loss, score),
                                    .stands_for = 1};
        }
    }
    return ST_OK;
}

static void add_tally(void *own, void *all)
{
    judge_merge(all, own);
}

/* Fills in t->judging.evidence from the rows of all workers. Collective. */
static enum status judge_task(struct task_rows *t, const struct team *team, struct error *err)
{
    struct judge_tally all;
    do {
        struct judge_tally own = {0};
        all = own;
        for (size_t i = 0; i < t->n; i++) judge_add(&t->judging, &t->v[i], &own);
        TRY(team_fold(team, &all, sizeof all, add_tally, &own, err));
    } while (judge_end_visit(&t->judging, &all));
    return ST_OK;
}

static bool contradicts(const struct task_evidence *e)
{
    return e->worth.rows >= EVIDENCE_LEAST_ROWS && (task_is_biased(e) || e->agreement < -CERTAIN_ALWAYS);
}

static enum status judge_tasks(const struct scoring *c, json_t **out, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    bool is_whole = true;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct task_evidence *e = &c->tasks[k].judging.evidence;
        if (!c->tasks[k].is_wanted) continue;
        TRY(judge_task(&c->tasks[k], c->session->team, err));
        if (!contradicts(e)) continue;
        if (!*out) *out = json_object();
        const double ratio = e->labels / e->after; /* not measured for some losses */
        is_whole &= json_object_set_new(*out, s->tasks[k].name, isfinite(ratio) ? json_real(ratio) : json_null()) == 0;
    }
    return team_agree(c->session->team, is_whole ? ST_OK : mem_error(err, WHAT, 0), err);
}

/* Prepares the judging of each task, and returns whether any is wanted. */
static bool choose_tasks(const struct scoring *c, const struct test_facts *facts)
{
    const struct session *session = c->session;
    const struct settings *s = session->spec.settings;
    bool wants_any = false;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct model_task *task = model_task(session->model, k);
        c->tasks[k].is_wanted =
            is_counted(&s->data, &s->tasks[k].label) && !settings_names_fit(&s->guard.ignore, s->tasks[k].name);
        c->tasks[k].judging = (struct judging){.task = task,
                                               .limits = fit_limits(session->fit, k),
                                               .arrived = judge_share_arrived(task, facts_arrived(facts, k))};
        wants_any |= c->tasks[k].is_wanted;
    }
    return wants_any;
}

enum status doubted_labels_find(const struct scorer_spec *scorer, const struct test_facts *facts, json_t **out,
                                struct error *err)
{
    const struct team *team = scorer->session->team;
    const size_t n = scorer->session->spec.settings->n_ranking_tasks;
    struct scoring c = {scorer->session, mem_zeroed(n + 1, sizeof *c.tasks)};
    *out = NULL;
    enum status st = team_agree(team, c.tasks ? ST_OK : mem_error(err, WHAT, n * sizeof *c.tasks), err);
    if (st == ST_OK && c.tasks && choose_tasks(&c, facts)) {
        st = scorer_run(scorer, take_block, &c, err);
        if (st != ST_PEER) st = team_agree(team, st, err);
        if (st == ST_OK) st = judge_tasks(&c, out, err);
    }
    for (size_t k = 0; c.tasks && k < n; k++) mem_free(c.tasks[k].v);
    mem_free(c.tasks);
    return st;
}
