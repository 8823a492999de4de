/* The functions of mtps.h that score and rank the candidates of one user. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "common/config/first_task.h"
#include "serve/infer/rank/choice.h"
#include "serve/infer/scorer.h"

/* ---- the best candidates ---- */

/* Does candidate a come after b? NaN comes last, and equal scores keep their order. */
static bool is_behind(const double *keys, size_t a, size_t b)
{
    double x = keys[a], y = keys[b];
    if (x < y || x > y) return x < y;
    return !isnan(x) == !isnan(y) ? a > b : isnan(x);
}

/* Puts a candidate into the heap at place i or below. In the heap, each candidate ranks behind those below it. */
static void sift(const double *keys, size_t *heap, size_t n, size_t i, size_t candidate)
{
    for (size_t child = 2 * i + 1; child < n; i = child, child = 2 * i + 1) {
        child += child + 1 < n && is_behind(keys, heap[child + 1], heap[child]);
        if (!is_behind(keys, heap[child], candidate)) break;
        heap[i] = heap[child];
    }
    heap[i] = candidate;
}

/* Fills order[k] with the indices of the k <= n candidates that have the highest scores in keys[n], the best first.
 * It uses a heap, and takes O(n log k). */
static void select_best(const double *keys, size_t n, size_t k, size_t *order)
{
    for (size_t i = k; i-- > 0;) sift(keys, order, k, i, i);
    if (k > 0)
        for (size_t i = k; i < n; i++)
            if (is_behind(keys, order[0], i)) sift(keys, order, k, 0, i);
    while (k-- > 1) {
        size_t last = order[0];
        sift(keys, order, k, 0, order[k]);
        order[k] = last;
    }
}

/* ---- the score to rank by ---- */

enum { SHOWN = 64 }; /* characters of a name in a message */

static enum status hint_scores(const struct mtps_model *m, struct error *err)
{
    char all[256] = "";
    for (size_t i = 0, n = 0; i < mtps_n_scores(m); i++, n = strlen(all))
        snprintf(all + n, sizeof all - n, "%s%s", i ? ", " : "", mtps_score_name(m, i));
    return error_hint(err, ST_USAGE, "its scores are %s", all);
}

/* Returns the task that is withheld from callers and that this name stands for or depends on, or NULL. */
static const char *withheld_task(const struct mtps_model *m, struct text name)
{
    const struct settings *s = m->settings;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (raw_text_equal(name, raw_text_of(s->tasks[k].name))) return s->tasks[k].name;
    for (size_t i = 0; i < s->ranking.scores.n; i++)
        if (raw_text_equal(name, raw_text_of(s->ranking.scores.key[i]))) return named_withheld_task(m, i);
    return NULL;
}

static enum status refuse_score(const struct mtps_model *m, struct text name, struct error *err)
{
    char shown[4 * SHOWN + 8];
    const char *task = withheld_task(m, name);
    raw_text_print(name, SHOWN, shown, sizeof shown);
    if (task)
        error_set(err, ST_USAGE,
                  "by: %s: this version does not offer the score, "
                  "because the new task %s is not fit to be served yet",
                  shown, task);
    else
        error_set(err, ST_USAGE, "by: %s: the model has no such score", shown);
    return hint_scores(m, err);
}

/* Returns the name of the first named score, or else of the first task (common/config/first_task.h). If the bundle
 * does not offer that task, the first that it offers takes its place. */
static struct text default_score(const struct mtps_model *m)
{
    const struct pairs_cfg *named = &m->settings->ranking.scores;
    if (named->n) return raw_text_of(named->key[0]);
    const struct bundle_section *stored = bundle_find(m->bundle, "state/" FIRST_TASK_ARRAY);
    const struct text first = stored && stored->data ? (struct text){stored->data, (size_t)stored->bytes}
                                                     : raw_text_of(first_task_as_written(m->settings));
    for (size_t k = 0; k < m->outputs.n; k++)
        if (raw_text_equal(first, raw_text_of(m->outputs.tasks[k].name))) return first;
    return raw_text_of(m->outputs.tasks[0].name);
}

enum status choice_of_score(const struct mtps_model *m, struct text name, size_t *by, struct error *err)
{
    if (!name.s) name = default_score(m);
    for (size_t i = 0; i < mtps_n_scores(m); i++) {
        if (!raw_text_equal(name, raw_text_of(mtps_score_name(m, i)))) continue;
        *by = i;
        return ST_OK;
    }
    return refuse_score(m, name, err);
}

/* ---- arguments ---- */

static enum status check_request(const struct mtps_scorer *s, const struct mtps_request *q, struct error *err)
{
    if (!s) return error_set(err, ST_USAGE, "scorer is NULL");
    if (!q) return error_set(err, ST_USAGE, "request is NULL");
    if (!q->inputs && q->n_inputs) return error_set(err, ST_USAGE, "request.inputs is NULL");
    if (!q->candidates && q->n_inputs && q->n_candidates) return error_set(err, ST_USAGE, "request.candidates is NULL");
    for (size_t i = 0; i < q->n_inputs; i++)
        if (q->inputs[i] >= s->parser.width)
            return error_set(err, ST_USAGE, "request.inputs[%zu] is %td, but the model has %zu inputs", i,
                             (ptrdiff_t)q->inputs[i], s->parser.width);
    return named_check_params(s->model, q->params, err);
}

static enum mtps_status fail(enum status st, const char *function, size_t at, struct error *err,
                             struct mtps_error *error)
{
    if (at != SIZE_MAX) error_wrap(err, st, "candidate %zu", at);
    if (st == ST_USAGE) error_wrap(err, st, "%s", function);
    enum mtps_status code = loaded_fail(st, err, error);
    if (error) error->row = at;
    return code;
}

/* ---- mtps.h ---- */

size_t mtps_n_scores(const struct mtps_model *model)
{
    return mtps_n_tasks(model) + mtps_n_named_scores(model);
}

const char *mtps_score_name(const struct mtps_model *model, size_t i)
{
    if (i >= mtps_n_scores(model)) return NULL;
    return i < model->outputs.n ? model->outputs.tasks[i].name : model->named.scores[i - model->outputs.n].name;
}

ptrdiff_t mtps_find_score(const struct mtps_model *model, const char *name)
{
    if (!name) return -1;
    for (size_t i = 0; i < mtps_n_scores(model); i++)
        if (strcmp(mtps_score_name(model, i), name) == 0) return (ptrdiff_t)i;
    return -1;
}

enum mtps_status mtps_choose_score(const struct mtps_model *model, const char *name, size_t *by,
                                   struct mtps_error *error)
{
    struct error err;
    const struct text wanted = name ? raw_text_of(name) : (struct text){NULL, 0};
    enum status st = model && by ? choice_of_score(model, wanted, by, &err)
                                 : error_set(&err, ST_USAGE, "%s: %s is NULL", __func__, model ? "by" : "model");
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

void mtps_scorer_set_cache(struct mtps_scorer *scorer, size_t bytes)
{
    if (!scorer || bytes == scorer->rank.cache_bytes) return;
    totals_cache_close(&scorer->totals);
    scorer->totals.bytes = scorer->rank.cache_bytes = bytes;
}

enum mtps_status mtps_score_candidates(struct mtps_scorer *scorer, const struct mtps_request *request, float *scores,
                                       struct mtps_error *error)
{
    struct error err;
    size_t at = SIZE_MAX;
    enum status st = check_request(scorer, request, &err);
    if (st == ST_OK && !scores && request->n_candidates) st = error_set(&err, ST_USAGE, "scores is NULL");
    if (st == ST_OK) st = ranker_score(scorer, request, scores, NULL, &at, &err);
    return st == ST_OK ? MTPS_OK : fail(st, "mtps_score_candidates", at, &err, error);
}

static enum status rank(struct mtps_scorer *s, const struct mtps_request *q, size_t by, size_t top_k, size_t *order,
                        float *scores, size_t *at, struct error *err)
{
    TRY(check_request(s, q, err));
    size_t width = mtps_n_scores(s->model), n = q->n_candidates, k = top_k < n ? top_k : n;
    if (by >= width) return error_set(err, ST_USAGE, "by is %td, but the model has %zu scores", (ptrdiff_t)by, width);
    if (!order && k > 0) return error_set(err, ST_USAGE, "order is NULL");
    if (n >= SIZE_MAX / width / sizeof *s->rank.sort_keys) return mem_error(err, "scores", SIZE_MAX);
    TRY(ARRAY_NEED(s->rank.unranked, s->rank.max_unranked, (n + 1) * width, "scores", err));
    TRY(ARRAY_NEED(s->rank.sort_keys, s->rank.max_sort_keys, n + 1, "scores", err));
    TRY(ranker_score(s, q, s->rank.unranked, &(struct ranker_keys){by, s->rank.sort_keys}, at, err));
    select_best(s->rank.sort_keys, n, k, order);
    for (size_t i = 0; scores && i < k; i++)
        memcpy(scores + i * width, s->rank.unranked + order[i] * width, width * sizeof *scores);
    return ST_OK;
}

enum mtps_status mtps_rank(struct mtps_scorer *scorer, const struct mtps_request *request, size_t by, size_t top_k,
                           size_t *order, float *scores, struct mtps_error *error)
{
    struct error err;
    size_t at = SIZE_MAX;
    enum status st = rank(scorer, request, by, top_k, order, scores, &at, &err);
    return st == ST_OK ? MTPS_OK : fail(st, "mtps_rank", at, &err, error);
}
