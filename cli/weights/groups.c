#include "cli/weights/groups.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/hash.h"
#include "data/feature/feature.h"
#include "model/metrics/metric_rank.h"

struct group {
    size_t first, n; /* the group's examples */
    size_t fold;
};

/* A metric of one group. */
struct group_value {
    double value, weight; /* the weight is 0 if the group does not count */
};

struct groups {
    const struct goal *goal;
    size_t n_measures, n_scores, n_terms;
    size_t n_rows, n_groups, largest;
    struct group *groups;
    struct group_value *baseline; /* [n_groups, n_measures] each group's metrics under the baseline ranking */
    float *scores;                /* [n_rows, n_scores] each example's stored scores */
    double *terms;                /* [n_rows, n_terms] values of the named scores' parts that read only columns */
    float *labels, *weights;      /* [n_rows, n_measures]; a weight of 0 where there is no label */
    struct arena arena;
};

struct groups_work {
    const struct groups *groups;
    struct ranking_work *ranking;
    double *order;                   /* [n_rows] the score to rank by */
    struct metric_row *rows, *spare; /* [groups->largest] one group's examples for a metric, and scratch to sort them */
    struct arena arena;
};

struct change_sums groups_join_folds(const struct fold_sums *folds, size_t without)
{
    struct change_sums sums = {0};
    for (size_t f = 0; f < GROUPS_FOLDS; f++)
        if (f != without) change_join(&sums, &folds->of[f]);
    return sums;
}

/* ---- measuring ---- */

enum status groups_work_create(const struct groups *g, struct groups_work **out, struct error *err)
{
    struct groups_work *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, "groups", sizeof *w);
    w->groups = g;
    ARENA_WITH(mem_array, &w->arena, w->order, g->n_rows);
    ARENA_WITH(mem_array, &w->arena, w->rows, g->largest);
    ARENA_WITH(mem_array, &w->arena, w->spare, g->largest);
    enum status st = arena_status(&w->arena, "groups", err);
    if (st == ST_OK) st = ranking_work_create(g->goal->ranking, &w->ranking, err);
    if (st == ST_OK)
        *out = w;
    else
        groups_work_destroy(w);
    return st;
}

void groups_work_destroy(struct groups_work *w)
{
    if (!w) return;
    ranking_work_destroy(w->ranking);
    arena_close(&w->arena);
    mem_free(w);
}

static void rank_by_score(struct groups_work *w, size_t score, const double *params)
{
    const struct groups *g = w->groups;
    const struct ranking_rows rows = {g->n_rows, g->scores, g->n_scores, g->terms};
    ranking_compute(w->ranking, score, &rows, params, w->order, 1);
}

static struct group_value measure_group(struct groups_work *w, const struct group *group, size_t measure)
{
    const struct groups *g = w->groups;
    const struct measure *m = &g->goal->measures[measure];
    struct metric_part part = {.rows = w->rows, .spare = w->spare};
    struct group_value v = {0};
    for (size_t i = group->first; i < group->first + group->n; i++) {
        size_t at = i * g->n_measures + measure;
        if (g->weights[at] == 0) continue;
        struct metric_row *row = &part.rows[part.n++];
        *row = (struct metric_row){{[WORD_LABEL] = metric_word_of(g->labels[at])}, g->weights[at]};
        metric_set_wide_score(row, isnan(w->order[i]) ? -(double)INFINITY : w->order[i]);
        v.weight += (double)g->weights[at];
    }
    if (!part.n) return v;
    metric_group_narrow(&part);
    if (m->kind == MEASURE_NDCG)
        v = (struct group_value){metric_group_ndcg(part, m->k), 1};
    else
        v.value = m->kind == MEASURE_GAUC ? metric_group_auc(part) : metric_group_xauc(part);
    return isnan(v.value) ? (struct group_value){0} : v;
}

void groups_measure(struct groups_work *w, const double *params, struct fold_sums *out)
{
    const struct groups *g = w->groups;
    const struct group_value *baseline = g->baseline;
    memset(out, 0, g->n_measures * sizeof *out);
    rank_by_score(w, g->goal->score, params);
    for (const struct group *group = g->groups; group < g->groups + g->n_groups; group++)
        for (size_t m = 0; m < g->n_measures; m++, baseline++) {
            if (baseline->weight == 0) continue;
            double difference = measure_group(w, group, m).value - baseline->value;
            change_add(&out[m].of[group->fold], baseline->weight, difference);
        }
}

size_t groups_count(const struct groups *g, size_t measure)
{
    size_t n = 0;
    for (size_t i = 0; i < g->n_groups; i++) n += g->baseline[i * g->n_measures + measure].weight > 0;
    return n;
}

double groups_baseline(const struct groups *g, size_t measure)
{
    double sum = 0, weight = 0;
    for (size_t i = 0; i < g->n_groups; i++) {
        struct group_value v = g->baseline[i * g->n_measures + measure];
        sum += v.weight * v.value;
        weight += v.weight;
    }
    return weight > 0 ? sum / weight : (double)NAN;
}

/* ---- arranging ---- */

struct place {
    uint64_t group;
    size_t row;
};

static int by_group(const void *left, const void *right)
{
    const struct place *a = left, *b = right;
    if (a->group != b->group) return a->group < b->group ? -1 : 1;
    return (a->row > b->row) - (a->row < b->row);
}

static enum status add_row(struct groups *g, struct stored_row r, struct error *err)
{
    size_t i = g->n_rows++;
    memcpy(g->scores + i * g->n_scores, r.scores, g->n_scores * sizeof *r.scores);
    memcpy(g->terms + i * g->n_terms, r.terms, g->n_terms * sizeof *r.terms);
    for (size_t m = 0; m < g->n_measures; m++) {
        const struct measure *measure = &g->goal->measures[m];
        float label = r.labels[measure->task];
        float weight = isnan(label) ? 0 : r.weights[measure->task];
        if (measure->kind == MEASURE_NDCG && label < 0 && weight > 0)
            return error_set(err, ST_DATA, "%s is not defined, because a label is negative", measure->name);
        g->labels[i * g->n_measures + m] = label;
        g->weights[i * g->n_measures + m] = weight;
    }
    return ST_OK;
}

/* Copies the examples group by group, in the order of places[n], which is sorted by group. */
static enum status add_rows(struct groups *g, const struct stored_scores *rows, const struct place *places, size_t n,
                            struct error *err)
{
    size_t n_groups = 0;
    for (size_t i = 0; i < n; i++) n_groups += !i || places[i].group != places[i - 1].group;
    ARENA_WITH(mem_array, &g->arena, g->groups, n_groups);
    ARENA_WITH(mem_array, &g->arena, g->baseline, n_groups * g->n_measures);
    ARENA_WITH(mem_array, &g->arena, g->scores, n * g->n_scores);
    ARENA_WITH(mem_array, &g->arena, g->terms, n * g->n_terms);
    ARENA_WITH(mem_array, &g->arena, g->labels, n * g->n_measures);
    ARENA_WITH(mem_array, &g->arena, g->weights, n * g->n_measures);
    TRY(arena_status(&g->arena, "groups", err));
    for (size_t i = 0; i < n; i++) {
        if (!i || places[i].group != places[i - 1].group)
            g->groups[g->n_groups++] = (struct group){.first = i, .fold = hash_mix(places[i].group) % GROUPS_FOLDS};
        size_t size = ++g->groups[g->n_groups - 1].n;
        if (size > g->largest) g->largest = size;
        TRY(add_row(g, stored_scores_row(rows, places[i].row), err));
    }
    return ST_OK;
}

static enum status arrange(struct groups *g, const struct stored_scores *rows, struct error *err)
{
    struct place *places = mem_array(rows->n_rows, sizeof *places);
    if (!places) return mem_error(err, "groups", rows->n_rows * sizeof *places);
    uint64_t missing = feature_missing_key();
    size_t n = 0;
    for (size_t i = 0; i < rows->n_rows; i++) {
        uint64_t group = *stored_scores_row(rows, i).group;
        if (group != missing) places[n++] = (struct place){group, i};
    }
    qsort(places, n, sizeof *places, by_group);
    enum status st = add_rows(g, rows, places, n, err);
    mem_free(places);
    return st;
}

static enum status measure_baseline(struct groups *g, struct error *err)
{
    const struct goal *goal = g->goal;
    struct groups_work *w;
    TRY(groups_work_create(g, &w, err));
    if (!goal->baseline_is_task) rank_by_score(w, goal->baseline, NULL);
    if (goal->baseline_is_task)
        for (size_t i = 0; i < g->n_rows; i++) w->order[i] = (double)g->scores[i * g->n_scores + goal->baseline];
    for (size_t i = 0; i < g->n_groups; i++)
        for (size_t m = 0; m < g->n_measures; m++)
            g->baseline[i * g->n_measures + m] = measure_group(w, &g->groups[i], m);
    groups_work_destroy(w);
    return ST_OK;
}

/* Moves n elements of a table with `width` columns from one row to another. */
#define MOVE_ROWS(table, width, to, from, n)                                                                           \
    memmove((table) + (to) * (width), (table) + (from) * (width), (n) * (width) * sizeof *(table))

/* Drops the groups that count in no metric. Most groups of a rare task have no positive, so this saves most of a
 * trial's time. */
static void drop_idle_groups(struct groups *g)
{
    size_t n_groups = 0, n_rows = 0, width = g->n_measures;
    for (size_t i = 0; i < g->n_groups; i++) {
        struct group group = g->groups[i];
        bool counts = false;
        for (size_t m = 0; m < width; m++) counts |= g->baseline[i * width + m].weight > 0;
        if (!counts) continue;
        MOVE_ROWS(g->baseline, width, n_groups, i, 1);
        MOVE_ROWS(g->scores, g->n_scores, n_rows, group.first, group.n);
        MOVE_ROWS(g->terms, g->n_terms, n_rows, group.first, group.n);
        MOVE_ROWS(g->labels, width, n_rows, group.first, group.n);
        MOVE_ROWS(g->weights, width, n_rows, group.first, group.n);
        g->groups[n_groups++] = (struct group){n_rows, group.n, group.fold};
        n_rows += group.n;
    }
    g->n_groups = n_groups;
    g->n_rows = n_rows;
}

enum status groups_open(const struct goal *goal, size_t n_measures, const struct stored_scores *rows,
                        struct groups **out, struct error *err)
{
    struct groups *g = mem_alloc(sizeof *g);
    if (!g) return mem_error(err, "groups", sizeof *g);
    *g = (struct groups){.goal = goal, .n_measures = n_measures, .n_scores = rows->n_scores, .n_terms = rows->n_terms};
    enum status st = arrange(g, rows, err);
    if (st == ST_OK) st = measure_baseline(g, err);
    if (st != ST_OK) {
        groups_close(g);
        return st;
    }
    drop_idle_groups(g);
    *out = g;
    return ST_OK;
}

void groups_close(struct groups *g)
{
    if (!g) return;
    arena_close(&g->arena);
    mem_free(g);
}
