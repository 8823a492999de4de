#include "model/metrics/metric_error.h"

#include <math.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/partition.h"

/* The square root of a variance, which rounding can take from 0 to below it. */
static double root(double variance)
{
    return variance < 0 ? 0 : sqrt(variance);
}

/* Bessel's correction, which is n / (n - 1) for equal weights. */
static double correction(double squared_weights, double weight)
{
    const double rest = weight * weight - squared_weights;
    return rest > 0 ? weight * weight / rest : (double)NAN;
}

/* ---- means ---- */

void metric_moments_join(struct metric_moments *m, struct metric_moments more)
{
    m->weight += more.weight;
    m->value += more.value;
    m->square += more.square;
}

/* The moments after `by` is added to each value. */
static struct metric_moments shifted(struct metric_moments m, double by)
{
    return (struct metric_moments){m.weight, m.value + by * m.weight, m.square + by * (2 * m.value + by * m.weight)};
}

double metric_mean_error(struct metric_moments m, double sum, double weight)
{
    if (!(weight > 0)) return (double)NAN;
    return root(shifted(m, -sum / weight).square * correction(m.weight, weight)) / weight;
}

/* Returns a metric's derivative by the member *of of *totals. It is numerical, so that a new metric need not give
 * one. */
static double slope(size_t metric, struct metric_totals *totals, double *of)
{
    const double at = *of, step = 1e-5 * at;
    if (step == 0) return 0;
    *of = at + step;
    const double above = metric_finish(metric, *totals);
    *of = at - step;
    const double below = metric_finish(metric, *totals);
    *of = at;
    return (above - below) / (2 * step);
}

/* Computes a metric's standard error by the delta method. a, b and c are the metric's derivatives by the weighted
 * sums of the values, of the labels and of 1. An example thus changes the metric by its weight times (a * value + b
 * * label + c), and the variance is the sum of the squares of these changes. */
double metric_example_error(size_t metric, struct metric_totals totals, struct metric_moments values,
                            struct metric_moments labels, double products)
{
    const double a = slope(metric, &totals, &totals.sum);
    const double b = slope(metric, &totals, &totals.labels);
    const double c = slope(metric, &totals, &totals.weight);
    const struct metric_moments both = {values.weight, a * values.value + b * labels.value,
                                        a * a * values.square + 2 * a * b * products + b * b * labels.square};
    return root(shifted(both, c).square * correction(values.weight, totals.weight));
}

/* ---- AUC ---- */

static inline struct metric_tie tie_of(const struct metric_row *row)
{
    const double weight = (double)row->weight;
    const double p = weight * (double)metric_value_of(row->word[WORD_LABEL]), n = weight - p;
    return (struct metric_tie){row->word[WORD_SCORE], p, n, p * p, p * n, n * n};
}

static inline void grow_tie(struct metric_tie *t, struct metric_tie more)
{
    *t = (struct metric_tie){more.score,      t->p + more.p,   t->n + more.n,
                             t->pp + more.pp, t->pn + more.pn, t->nn + more.nn};
}

ALWAYS_INLINE void count_tie(struct metric_placements *s, struct metric_tie t)
{
    const double x = s->n + t.n / 2, y = s->p + t.p / 2;
    s->n += t.n;
    metric_moments_add(&s->y, t.nn, y);
    if (!(t.p > 0)) return;
    s->p += t.p;
    metric_moments_add(&s->x, t.pp, x);
    if (!(t.pn > 0)) return;
    s->pn += t.pn;
    s->pn_x += t.pn * x;
    s->pn_y += t.pn * y;
    s->pn_xy += t.pn * x * y;
}

/* Sums the examples from *row on that have the same score, and moves *row behind them. */
ALWAYS_INLINE struct metric_tie take_tie(const struct metric_row **row, const struct metric_row *end)
{
    struct metric_tie t = tie_of(*row);
    while (++*row < end && (*row)->word[WORD_SCORE] == t.score) grow_tie(&t, tie_of(*row));
    return t;
}

struct metric_placed_part metric_place(const struct metric_row *rows, size_t n)
{
    const struct metric_row *end = rows + n;
    const struct metric_tie first = take_tie(&rows, end);
    struct metric_placements rest = {0};
    while (rows < end && rows->word[WORD_SCORE] != end[-1].word[WORD_SCORE]) count_tie(&rest, take_tie(&rows, end));
    if (rows < end) rest.last = take_tie(&rows, end);
    return (struct metric_placed_part){first, rest};
}

static void end_tie(struct metric_placements *s)
{
    count_tie(s, s->last);
    s->last = (struct metric_tie){0};
}

static void shift_placements(struct metric_placements *s, double x, double y)
{
    s->x = shifted(s->x, x);
    s->y = shifted(s->y, y);
    s->pn_xy += x * s->pn_y + y * s->pn_x + x * y * s->pn;
    s->pn_x += x * s->pn;
    s->pn_y += y * s->pn;
}

void metric_placements_join(struct metric_placements *all, const struct metric_placed_part *next)
{
    struct metric_placements rest = next->rest;
    if (next->first.score != all->last.score) end_tie(all);
    grow_tie(&all->last, next->first);
    if (rest.last.p + rest.last.n == 0) return; /* all examples of the part have the same score */
    end_tie(all);
    shift_placements(&rest, all->n, all->p);
    metric_moments_join(&all->x, rest.x);
    metric_moments_join(&all->y, rest.y);
    all->pn += rest.pn;
    all->pn_x += rest.pn_x;
    all->pn_y += rest.pn_y;
    all->pn_xy += rest.pn_xy;
    all->p += rest.p;
    all->n += rest.n;
    all->last = rest.last;
}

/* Computes the AUC's standard error. Each example counts as a positive with the weight p, and as a negative with the
 * weight n. x is the total weight of the negatives with lower scores, and y that of the positives. After x and y
 * have been centred on their means, the example changes the AUC by (p x - n y) divided by the weight of all pairs.
 * The variance is the sum of the squares of these changes. */
double metric_auc_error(struct metric_placements all, double auc)
{
    if (isnan(auc)) return (double)NAN;
    end_tie(&all);
    shift_placements(&all, -auc * all.n, -(1 - auc) * all.p);
    const double of_p = correction(all.x.weight, all.p), of_n = correction(all.y.weight, all.n);
    return root(of_p * all.x.square - 2 * sqrt(of_p * of_n) * all.pn_xy + of_n * all.y.square) / (all.p * all.n);
}

/* ---- XAUC ---- */

enum { SAMPLED_ROWS = 512 }; /* sampled examples with the label 0, and as many others */

struct xauc_sample {
    double stands_for[2]; /* examples that a sampled one stands for, by has_zero_label() */
    struct metric_part part;
    /* [part.n] Two sums for each sampled example, over its pairs with examples of another label. `pairs` is their
     * total weight. `lead` is the weight of those that the scores order correctly, minus that of the wrongly ordered
     * ones. */
    double *pairs, *lead;
    /* [part.n] The weights of the examples counted so far, by the rank of their score: as a plain array and as a
     * Fenwick tree. */
    double *at_rank, *tree;
};

static bool has_zero_label(const struct metric_row *row)
{
    return row->word[WORD_LABEL] == metric_word_of(0);
}

static double weight_of(const struct xauc_sample *x, size_t i)
{
    return (double)x->part.rows[i].weight * x->stands_for[has_zero_label(&x->part.rows[i])];
}

/* Counts each example's pairs with lower labels, or with higher ones. The rows are sorted by label. */
static void count_pairs(struct xauc_sample *x, bool with_lower)
{
    const struct metric_row *rows = x->part.rows;
    const size_t n = x->part.n;
    double passed = 0;
    memset(x->tree, 0, n * sizeof *x->tree);
    memset(x->at_rank, 0, n * sizeof *x->at_rank);
    for (size_t done = 0, entered = 0; done < n; done++) {
        const size_t i = with_lower ? done : n - 1 - done;
        for (;; entered++) {
            const size_t other = with_lower ? entered : n - 1 - entered;
            if (rows[other].word[WORD_LABEL] == rows[i].word[WORD_LABEL]) break;
            const double weight = weight_of(x, other);
            for (size_t j = rows[other].word[WORD_RANK]; j < n; j |= j + 1) x->tree[j] += weight;
            x->at_rank[rows[other].word[WORD_RANK]] += weight;
            passed += weight;
        }
        double below = 0;
        for (size_t j = rows[i].word[WORD_RANK]; j > 0; j &= j - 1) below += x->tree[j - 1];
        const double above = passed - below - x->at_rank[rows[i].word[WORD_RANK]];
        x->lead[i] += with_lower ? below - above : above - below;
        x->pairs[i] += passed;
    }
}

static double error_of_sample(struct xauc_sample *x)
{
    struct metric_part *p = &x->part;
    double lead = 0, pairs = 0, variance = 0;
    metric_sort(p, WORD_SCORE);
    for (uint32_t i = 0, rank = 0; i < p->n; i++) {
        rank += i && p->rows[i].word[WORD_SCORE] != p->rows[i - 1].word[WORD_SCORE];
        p->rows[i].word[WORD_RANK] = rank;
    }
    metric_sort(p, WORD_LABEL);
    count_pairs(x, true);
    count_pairs(x, false);
    for (size_t i = 0; i < p->n; i++) {
        lead += weight_of(x, i) * x->lead[i];
        pairs += weight_of(x, i) * x->pairs[i];
    }
    if (!(pairs > 0)) return (double)NAN;
    for (size_t i = 0; i < p->n; i++) {
        const double influence = (x->lead[i] - lead / pairs * x->pairs[i]) / pairs;
        variance += weight_of(x, i) * (double)p->rows[i].weight * influence * influence;
    }
    return root(variance);
}

static enum status measure_sample(struct xauc_sample *x, const struct buffer *rows, double *out, struct error *err)
{
    struct arena arena = {0};
    struct metric_row *spare;
    const size_t n = rows->n / sizeof *spare;
    if (n < 3) return ST_OK;
    ARENA_ARRAY(&arena, spare, n);
    ARENA_ARRAY(&arena, x->pairs, n);
    ARENA_ARRAY(&arena, x->lead, n);
    ARENA_ARRAY(&arena, x->at_rank, n);
    ARENA_ARRAY(&arena, x->tree, n);
    x->part = (struct metric_part){.rows = (void *)rows->text, .spare = spare, .n = n};
    const enum status st = arena_status(&arena, "metrics", err);
    if (st == ST_OK) *out = error_of_sample(x);
    arena_close(&arena);
    return st;
}

struct drawing {
    const struct metric_share *share;
    uint64_t limits[2];   /* sample an example if its 63-bit hash is below this; [1] is for the label 0 */
    struct buffer *drawn; /* [threads] the examples that each thread has sampled */
};

static void draw_rows(void *drawing, size_t thread)
{
    const struct drawing *d = drawing;
    const struct metric_share *s = d->share;
    const struct range own = partition_part(s->n, thread, metric_n_threads(s));
    for (size_t i = own.first; i < own.end; i++)
        if (hash_mix(s->first + i) >> 1 < d->limits[has_zero_label(&s->rows[i])])
            buffer_add(&d->drawn[thread], &s->rows[i], sizeof *s->rows);
}

/* Appends a random sample of this worker's examples to `out`. One in stands_for[0] of those with a nonzero label is
 * drawn, and one in stands_for[1] of those with the label 0. out->failed is set if memory is short. */
static void draw_sample(const struct metric_share *s, const double stands_for[2], struct buffer *out)
{
    struct drawing d = {s,
                        {(uint64_t)(0x1p63 / stands_for[0]), (uint64_t)(0x1p63 / stands_for[1])},
                        mem_zeroed(metric_n_threads(s), sizeof *d.drawn)};
    out->failed = !d.drawn;
    if (!d.drawn) return;
    metric_run(s, draw_rows, &d);
    for (size_t t = 0; t < metric_n_threads(s); t++) {
        if (d.drawn[t].n) buffer_add(out, d.drawn[t].text, d.drawn[t].n);
        out->failed |= d.drawn[t].failed;
        buffer_close(&d.drawn[t]);
    }
    mem_free(d.drawn);
}

enum status metric_xauc_error(const struct metric_share *s, uint64_t n_zeros, double *out, struct error *err)
{
    struct xauc_sample x = {
        .stands_for = {fmax(1, (double)(s->total - n_zeros) / SAMPLED_ROWS), fmax(1, (double)n_zeros / SAMPLED_ROWS)}};
    struct buffer rows = {0};
    *out = (double)NAN;
    draw_sample(s, x.stands_for, &rows);
    enum status st = team_concatenate(s->team, &rows, err);
    if (st == ST_OK) st = team_agree(s->team, team_self(s->team) ? ST_OK : measure_sample(&x, &rows, out, err), err);
    buffer_close(&rows);
    return st;
}
