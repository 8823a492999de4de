#include "worker/eval/evaluator.h"

#include <math.h>

#include "common/base/mem.h"
#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "data/feature/feature.h"
#include "data/prepared/rows/layout.h"
#include "worker/eval/named_scores.h"
#include "worker/eval/recall.h"

struct evaluation {
    const struct session *session;
    size_t n_scores, n_sets; /* of outputs: the mean's, each member's, the uncalibrated ones */
    size_t n; /* columns: n_scores of each set */
    size_t n_grouped, n_named; /* the sets with metrics of groups; the named scores */
    bool has_warned;           /* of a bad input of the named scores */
    struct metric *metric;
    struct arena arena;
    struct evaluation_thread *threads; /* [n_threads] */
    size_t n_threads;
};

struct evaluation_thread {
    struct evaluation *evaluation;
    float *scores, *logits, *labels; /* [SCORE_BLOCK, n] */
    float *weights;                  /* the same; NULL: all are 1 */
    struct metric *metric;           /* has the thread's last block */
    struct named_scores ranking;
    double *named; /* [SCORE_BLOCK, n_named] */
};

/* Whether each score is the sigmoid of its task's logit, which is computed for a whole block at once. */
static bool are_sigmoids(const struct settings *s)
{
    for (const struct score_cfg *c = s->scores; c < s->scores + s->n_scores; c++) {
        const struct loss_entry *loss = loss_entries[s->tasks[c->task].loss];
        if (c->given != SCORE_OF_TASK || loss->link != LINK_SIGMOID || loss->has_duration) return false;
    }
    return true;
}

static enum status sum_block(void *arg, uint64_t block, const struct batch *b, const float *z,
                             struct error *err)
{
    struct evaluation_thread *t = arg;
    const struct evaluation *e = t->evaluation;
    const struct settings *s = e->session->spec.settings;
    const bool is_at_once = are_sigmoids(s);
    for (size_t i = 0; i < b->n_rows; i++)
        for (size_t m = 0; m < e->n_sets; m++) {
            const float *of = m ? scorer_member(b, z, m - 1) : z;
            size_t at = i * e->n + m * e->n_scores;
            for (size_t k = 0; is_at_once && k < e->n_scores; k++)
                t->logits[at + k] = of[i * b->n_tasks + s->scores[k].task];
            if (!is_at_once)
                scorer_scores(e->session, b, i, of + i * b->n_tasks, t->scores + at, t->logits + at);
            scorer_labels(s, b->labels + i * b->n_tasks, t->labels + at);
            if (t->weights) scorer_weights(s, b->weights + i * b->n_tasks, t->weights + at);
        }
    if (is_at_once) fmath_sigmoids(b->n_rows * e->n, t->logits, t->scores);
    TRY(metric_add(t->metric, block, b->n_rows, t->scores, t->logits, t->labels, t->weights,
                   b->group, err));
    if (!e->n_named) return ST_OK;
    TRY(named_scores_of(&t->ranking, b->row, b->n_rows, t->scores, e->n, t->named, err));
    metric_add_named(t->metric, block, t->named);
    return ST_OK;
}

static enum status add_block(void *arg, UNUSED uint64_t block, UNUSED const struct batch *b,
                             UNUSED const float *z, struct error *err)
{
    const struct evaluation_thread *t = arg;
    named_scores_warn(&t->ranking, &t->evaluation->has_warned);
    return metric_take_blocks(t->evaluation->metric, t->metric, err);
}

size_t evaluator_n_named(const struct settings *s)
{
    return layout_measures_named_scores(s) ? s->ranking.scores.n : 0;
}

enum status evaluator_metric(const struct settings *s, size_t n, struct metric **out,
                             struct error *err)
{
    TRY(metric_create(n, out, err));
    metric_set_top_k(*out, s->metrics.top_k);
    metric_set_missing_group(*out, feature_missing_key());
    return ST_OK;
}

void evaluator_drop_meaningless(const struct settings *s, struct metric_result *results)
{
    for (size_t i = 0; i < s->n_scores; i++) {
        struct metric_result *r = &results[i];
        enum loss_kind loss = s->tasks[s->scores[i].task].loss;
        if (loss_is_retrieval(loss)) {
            *r = recall_unmeasured(r->rows);
            continue;
        }
        for (size_t j = 0; j < r->n_named; j++) {
            r->named[j].name = s->ranking.scores.key[j];
            *(loss_is_binary(loss) ? &r->named[j].gxauc : &r->named[j].gauc) = NAN;
        }
        metric_keep_fitting(r, loss);
    }
}

enum status evaluate(const struct scorer_spec *spec, struct metric_result *results, struct error *err)
{
    const struct settings *s = spec->session->spec.settings;
    if (s->n_ranking_tasks) TRY(evaluate_exchanged(spec, NULL, results, err));
    return recall_measure_tasks(spec, NULL, results, err);
}

static enum status create_metric(const struct evaluation *e, struct metric **out, struct error *err)
{
    TRY(evaluator_metric(e->session->spec.settings, e->n, out, err));
    metric_set_grouped_tasks(*out, e->n_grouped * e->n_scores);
    metric_set_named(*out, e->n_named, e->n_scores);
    return ST_OK;
}

static enum status open_evaluation(struct evaluation *e, const struct scorer_spec *spec, struct error *err)
{
    const size_t n = SCORE_BLOCK * e->n, n_threads = threads_size(spec->threads);
    ARENA_ARRAY(&e->arena, e->threads, n_threads);
    TRY(arena_status(&e->arena, "scores", err));
    TRY(create_metric(e, &e->metric, err));
    metric_set_threads(e->metric, n_threads);
    while (e->n_threads < n_threads) {
        struct evaluation_thread *t = &e->threads[e->n_threads++];
        t->evaluation = e;
        ARENA_WITH(mem_array, &e->arena, t->scores, n);
        ARENA_WITH(mem_array, &e->arena, t->logits, n);
        ARENA_WITH(mem_array, &e->arena, t->labels, n);
        if (scorer_weighs(e->session->spec.settings)) ARENA_WITH(mem_array, &e->arena, t->weights, n);
        TRY(create_metric(e, &t->metric, err));
        if (!e->n_named) continue;
        ARENA_WITH(mem_array, &e->arena, t->named, SCORE_BLOCK * e->n_named);
        TRY(named_scores_open(spec->data, &t->ranking, err));
    }
    return arena_status(&e->arena, "scores", err);
}

static void close_evaluation(struct evaluation *e)
{
    metric_destroy(e->metric);
    for (size_t i = 0; i < e->n_threads; i++) {
        metric_destroy(e->threads[i].metric);
        named_scores_close(&e->threads[i].ranking);
    }
    arena_close(&e->arena);
}

enum status evaluate_exchanged(const struct scorer_spec *spec, const struct scan_exchange *what,
                               struct metric_result *results, struct error *err)
{
    const struct settings *settings = spec->session->spec.settings;
    struct evaluation e = {.session = spec->session, .n_scores = settings->n_scores};
    e.n_grouped = 1 + (spec->members ? model_n_members(spec->session->model) : 0);
    e.n_sets = e.n_grouped + spec->also_uncalibrated;
    e.n = e.n_scores * e.n_sets;
    e.n_named = what ? 0 : evaluator_n_named(settings); /* importance does not need them */
    enum status st = open_evaluation(&e, spec, err);
    if (st == ST_OK && !what) metric_set_error_tasks(e.metric, e.n_scores);
    const struct scorer_takers takers = {sum_block, add_block, e.threads, sizeof *e.threads};
    if (st == ST_OK) st = scorer_run_in_threads(spec, what, &takers, err);
    const struct team team = crew_team(spec->crew);
    st = team_agree(&team, st, err);
    if (st == ST_OK && spec->health) st = health_combine(spec->health, &team, err);
    if (st == ST_OK) st = metric_finalize(e.metric, &team, results, err);
    close_evaluation(&e);
    if (st != ST_OK) return st;
    for (size_t m = 0; m < e.n_sets; m++)
        evaluator_drop_meaningless(settings, results + m * e.n_scores);
    return ST_OK;
}
