/* Collects the scored rows of a pass at the leader, and measures them as an evaluation does. */
#include "worker/guard/pass_groups.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/feature.h"
#include "worker/eval/evaluator.h"

#define WHAT "the metrics by group"

enum { MOST_ROWS = 32768 }; /* about so many rows of a larger pass are measured */

/* One task's score of a row. A row travels as one of these for each task. */
struct grouped_score {
    uint64_t row, group;
    uint32_t task;
    float score, label, weight;
};

void pass_groups_close(struct pass_groups *g)
{
    buffer_close(&g->rows);
}

static bool is_measured(uint64_t group, uint64_t pass_rows)
{
    return group != feature_missing_key() && hash_mix(group) % pass_rows < MOST_ROWS;
}

void pass_groups_add(struct pass_groups *g, const struct session *s, const struct batch *b, const float *logits)
{
    for (size_t i = 0; b->group && i < b->n_rows; i++) {
        if (!is_measured(b->group[i], dataset_rows(s->train))) continue;
        for (size_t k = 0, at = i * b->n_tasks; k < b->n_tasks; k++, at++) {
            const struct grouped_score one = {.row = b->row[i],
                                              .group = b->group[i],
                                              .task = (uint32_t)k,
                                              .score = scorer_value(s, b, i, k, logits[at]),
                                              .label = b->labels[at],
                                              .weight = b->weights[at]};
            buffer_add(&g->rows, &one, sizeof one);
        }
    }
}

/* ---- at the leader ---- */

struct gathered {
    struct grouped_score *v;
    size_t n, capacity;
};

static enum status take_rows(void *gathered, UNUSED size_t from, struct text bytes, struct error *err)
{
    struct gathered *all = gathered;
    size_t n = bytes.n / sizeof *all->v;
    if (!n) return ST_OK;
    TRY(ARRAY_NEED(all->v, all->capacity, all->n + n, WHAT, err));
    memcpy(all->v + all->n, bytes.s, n * sizeof *all->v);
    all->n += n;
    return ST_OK;
}

static int by_task_and_row(const void *a, const void *b)
{
    const struct grouped_score *x = a, *y = b;
    if (x->task != y->task) return x->task < y->task ? -1 : 1;
    return (x->row > y->row) - (x->row < y->row);
}

/* Adds a block of scored rows to a metric. Only the order of the scores matters here. */
static enum status add_block(struct metric *m, uint64_t block, const struct grouped_score *v, size_t n,
                             struct error *err)
{
    float scores[SCORE_BLOCK], labels[SCORE_BLOCK], weights[SCORE_BLOCK];
    uint64_t groups[SCORE_BLOCK];
    for (size_t i = 0; i < n; i++) {
        scores[i] = v[i].score;
        labels[i] = v[i].label;
        weights[i] = v[i].weight;
        groups[i] = v[i].group;
    }
    return metric_add(m, block, n, scores, NULL, labels, weights, groups, err);
}

static enum status measure_task(const struct settings *s, size_t task, const struct grouped_score *v, size_t n,
                                struct metric_result *out, struct error *err)
{
    struct metric *m;
    struct metric_result found;
    TRY(evaluator_metric(s, 1, &m, err));
    enum status st = ST_OK;
    for (size_t first = 0; st == ST_OK && first < n; first += SCORE_BLOCK) {
        size_t size = n - first < SCORE_BLOCK ? n - first : SCORE_BLOCK;
        st = add_block(m, first / SCORE_BLOCK, v + first, size, err);
    }
    if (st == ST_OK) st = metric_finalize(m, NULL, &found, err);
    metric_destroy(m);
    TRY(st);
    metric_keep_fitting(&found, s->tasks[task].loss);
    out->groups = found.groups;
    out->lists = found.lists;
    out->n_top = found.n_top;
    memcpy(out->top, found.top, sizeof out->top);
    for (struct metric_at at = {0}; metric_entries[at.metric]; at.metric++) {
        if (!metric_entries[at.metric]->by_group) continue;
        for (at.top = 0; at.top < metric_n_values(&found, at.metric); at.top++)
            metric_put(out, at, metric_get(&found, at));
    }
    return ST_OK;
}

static enum status measure(const struct settings *s, struct gathered *all, struct metric_result *results,
                           struct error *err)
{
    size_t n = all->n / s->n_tasks;
    if (!n) return ST_OK;
    qsort(all->v, all->n, sizeof *all->v, by_task_and_row);
    for (size_t k = 0; k < s->n_tasks; k++) TRY(measure_task(s, k, all->v + k * n, n, &results[k], err));
    return ST_OK;
}

enum status pass_groups_take(struct pass_groups *g, const struct session *s, struct metric_result *results,
                             struct error *err)
{
    if (!s->spec.settings->data.group.text) return ST_OK;
    struct gathered all = {0};
    enum status st = team_gather(s->team, &g->rows, take_rows, &all, err);
    if (st == ST_OK) st = team_agree(s->team, measure(s->spec.settings, &all, results, err), err);
    buffer_clear(&g->rows);
    mem_free(all.v);
    return st;
}
