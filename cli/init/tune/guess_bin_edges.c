/* Chooses bin edges for numeric columns with gradient-boosted trees. A network learns a step
 * in a number much faster from a bucket id, and a few buckets with the right edges need far
 * fewer rows than many quantile buckets. The trees are small and fitted on a sample; only
 * their best split points are kept.
 *
 * A column's total gain also tells whether it has any signal. It is compared with the gain
 * of shadow columns, which are copies of real columns with their rows rotated.
 *
 * The method is second-order boosting on histograms, level by level. Missing values have
 * their own bin, below all others. */
#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

enum { MOST_ROWS = 30000, MOST_CELLS = 2 << 20, BINS = 64, TREES = 60, DEPTH = 3 };
enum { NODES = 1 << DEPTH, LEAST_IN_NODE = 20, SHADOWS = 8 };
static const double shrinkage = 0.2, ridge = 1;

struct histogram_bin {
    double gradient, hessian;
    size_t rows;
};

struct booster {
    struct guess *g;
    struct arena arena;      /* owns all arrays */
    size_t *columns;         /* [n_columns] indexes into g->columns */
    size_t n_columns, n_all; /* n_all includes the shadow columns */
    size_t n_rows, most_rows;
    float *sorted;        /* [most_rows] scratch for one column */
    float *values;        /* [n_columns][most_rows], NaN: missing */
    float *y;             /* [n_tasks][most_rows], NaN: no label */
    unsigned char *bins;  /* [n_all][most_rows]; 0: missing */
    float (*edges)[BINS]; /* [n_all]; edges[b] is the least value of bin b + 1 */
    size_t *n_bins;
    double (*gains)[BINS]; /* [n_all]; total gain of splitting after bin b */
    unsigned char *node;   /* [most_rows] each row's node in the current tree */
    double *score, *gradient, *hessian;
    struct histogram_bin *histogram; /* [NODES][BINS] */
};

/* ---- rows ---- */

static bool is_candidate(const struct guess_column *c)
{
    return c->width <= 1 &&
           (c->kind == GUESS_NUMBER || (c->kind == GUESS_ID && c->unsure));
}

static enum status add_row(void *arg, const struct raw_row *row, const double *y,
                           struct error *err)
{
    struct booster *t = arg;
    (void)err;
    if (t->n_rows == t->most_rows) return ST_OK;
    size_t r = t->n_rows++;
    for (size_t i = 0; i < t->n_columns; i++) {
        const struct raw_field *f = &row->fields[t->columns[i]];
        struct value v;
        double x = (double)NAN;
        if (f->n && (text_number(f->v[0], &v) ||
                     values_number(&t->g->data.values, f->v[0], &v) == VALUES_OK))
            x = v.kind == VALUE_INT ? (double)v.i : v.f;
        t->values[i * t->most_rows + r] = (float)x;
    }
    for (size_t k = 0; k < t->g->n_tasks; k++) t->y[k * t->most_rows + r] = (float)y[k];
    return ST_OK;
}

/* ---- quantile bins ---- */

static int by_value(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static void find_edges(struct booster *t, size_t column, float *sorted)
{
    const float *x = t->values + column * t->most_rows;
    float *edges = t->edges[column];
    size_t n = 0, bins = 1;
    for (size_t r = 0; r < t->n_rows; r++)
        if (!isnan(x[r])) sorted[n++] = x[r];
    qsort(sorted, n, sizeof *sorted, by_value);
    if (n) edges[0] = sorted[0];
    for (size_t b = 1; b < BINS - 1 && n; b++) {
        float edge = sorted[b * n / (BINS - 1)];
        if (edge > edges[bins - 1]) edges[bins++] = edge;
    }
    t->n_bins[column] = n ? bins + 1 : 1;
    unsigned char *out = t->bins + column * t->most_rows;
    for (size_t r = 0; r < t->n_rows; r++) {
        size_t low = 0, high = n ? bins : 0; /* edges at or below x */
        while (low < high && !isnan(x[r])) {
            size_t middle = (low + high) / 2;
            if (edges[middle] <= x[r])
                low = middle + 1;
            else
                high = middle;
        }
        out[r] = (unsigned char)(isnan(x[r]) ? 0 : low);
    }
}

/* Makes a shadow column: a real column's bins, rotated so that they meet the labels of
 * other rows. */
static void add_shadow(struct booster *t, size_t k)
{
    size_t of = k * t->n_columns / SHADOWS, shadow = t->n_columns + k;
    size_t shift = t->n_rows / 3 + k * t->n_rows / (3 * SHADOWS);
    const unsigned char *from = t->bins + of * t->most_rows;
    unsigned char *to = t->bins + shadow * t->most_rows;
    for (size_t r = 0; r < t->n_rows; r++) to[r] = from[(r + shift) % t->n_rows];
    t->n_bins[shadow] = t->n_bins[of];
}

/* ---- trees ---- */

static double leaf_score(double gradient, double hessian)
{
    return gradient * gradient / (hessian + ridge);
}

struct tree_split {
    size_t column, bin; /* rows whose bin is above it go right */
    double gain;
};

static void find_splits(struct booster *t, size_t column, size_t n_nodes,
                        struct tree_split *best)
{
    const unsigned char *bins = t->bins + column * t->most_rows;
    memset(t->histogram, 0, n_nodes * BINS * sizeof *t->histogram);
    for (size_t r = 0; r < t->n_rows; r++) {
        if (t->hessian[r] <= 0) continue;
        struct histogram_bin *b = &t->histogram[t->node[r] * BINS + bins[r]];
        b->gradient += t->gradient[r];
        b->hessian += t->hessian[r];
        b->rows++;
    }
    for (size_t k = 0; k < n_nodes; k++) {
        const struct histogram_bin *h = t->histogram + k * BINS;
        struct histogram_bin all = {0, 0, 0}, left = {0, 0, 0};
        for (size_t b = 0; b < t->n_bins[column]; b++) {
            all.gradient += h[b].gradient;
            all.hessian += h[b].hessian;
            all.rows += h[b].rows;
        }
        for (size_t b = 0; b + 1 < t->n_bins[column]; b++) {
            left.gradient += h[b].gradient;
            left.hessian += h[b].hessian;
            left.rows += h[b].rows;
            if (left.rows < LEAST_IN_NODE || all.rows - left.rows < LEAST_IN_NODE)
                continue;
            double gain =
                leaf_score(left.gradient, left.hessian) +
                leaf_score(all.gradient - left.gradient, all.hessian - left.hessian) -
                leaf_score(all.gradient, all.hessian);
            if (gain > best[k].gain) best[k] = (struct tree_split){column, b, gain};
        }
    }
}

static void grow_tree(struct booster *t)
{
    memset(t->node, 0, t->n_rows);
    for (size_t depth = 0; depth < DEPTH; depth++) {
        struct tree_split best[NODES] = {{0, 0, 0}};
        size_t n_nodes = (size_t)1 << depth;
        for (size_t i = 0; i < t->n_all; i++) find_splits(t, i, n_nodes, best);
        for (size_t k = 0; k < n_nodes; k++)
            if (best[k].gain > 0) t->gains[best[k].column][best[k].bin] += best[k].gain;
        for (size_t r = 0; r < t->n_rows; r++) {
            const struct tree_split *b = &best[t->node[r]];
            bool right = b->gain > 0 && t->bins[b->column * t->most_rows + r] > b->bin;
            t->node[r] = (unsigned char)(2 * t->node[r] + right);
        }
    }
    double gradient[NODES] = {0}, hessian[NODES] = {0};
    for (size_t r = 0; r < t->n_rows; r++) {
        gradient[t->node[r]] += t->gradient[r];
        hessian[t->node[r]] += t->hessian[r];
    }
    for (size_t r = 0; r < t->n_rows; r++)
        t->score[r] -= shrinkage * gradient[t->node[r]] / (hessian[t->node[r]] + ridge);
}

static void boost(struct booster *t, size_t task)
{
    const float *y = t->y + task * t->most_rows;
    const struct guess_task *of = &t->g->tasks[task];
    double mean = of->sum / (double)of->labelled;
    double deviation = sqrt(of->squares / (double)of->labelled - mean * mean);
    bool binary = of->loss == LOSS_BCE;
    for (size_t r = 0; r < t->n_rows; r++) t->score[r] = 0;
    for (size_t tree = 0; tree < TREES; tree++) {
        for (size_t r = 0; r < t->n_rows; r++) {
            double p = binary ? 1 / (1 + exp(-t->score[r])) : t->score[r];
            double target = binary ? (double)y[r] : ((double)y[r] - mean) / deviation;
            bool known = !isnan(y[r]) && (binary || deviation > 0);
            t->gradient[r] = known ? p - target : 0;
            t->hessian[r] = !known ? 0 : binary ? p * (1 - p) : 1;
        }
        grow_tree(t);
    }
}

/* ---- the best edges ---- */

/* The number with the fewest digits in (low, high], which keeps the draft readable. */
static double between(double low, double high)
{
    char text[64];
    double x = high;
    for (int digits = 1; digits < 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, (low + high) / 2);
        x = strtod(text, NULL);
        if (x > low && x <= high) return x;
    }
    return high;
}

/* The greatest value below the edge. */
static double below(const struct booster *t, size_t column, float edge)
{
    const float *x = t->values + column * t->most_rows;
    double best = -INFINITY;
    for (size_t r = 0; r < t->n_rows; r++)
        if (x[r] < edge && (double)x[r] > best) best = (double)x[r];
    return best;
}

static void keep_best(struct booster *t, size_t column)
{
    assert(column < t->n_columns);
    struct guess_column *c = &t->g->columns[t->columns[column]];
    while (c->n_edges < GUESS_EDGES) {
        size_t best = 0;
        /* Split 0 separates the missing values, which get their own id anyway. */
        for (size_t b = 1; b + 1 < t->n_bins[column]; b++)
            if (t->gains[column][b] > t->gains[column][best] || !best) best = b;
        if (!best || t->gains[column][best] <= 0) break;
        t->gains[column][best] = 0;
        float edge = t->edges[column][best];
        double threshold = between(below(t, column, edge), (double)edge);
        size_t at = c->n_edges++;
        for (; at > 0 && c->edges[at - 1] > threshold; at--)
            c->edges[at] = c->edges[at - 1];
        c->edges[at] = threshold;
    }
}

static double gain_of(const struct booster *t, size_t column)
{
    double sum = 0;
    for (size_t b = 0; b < BINS; b++) sum += t->gains[column][b];
    return sum;
}

/* Marks the columns without signal, and keeps the best edges of the others. There are
 * only a few shadow columns, so up to 1.5 times their best gain still counts as noise. */
static void select_edges(struct booster *t)
{
    double noise = 0;
    for (size_t i = t->n_columns; i < t->n_all; i++)
        if (gain_of(t, i) > noise) noise = gain_of(t, i);
    for (size_t i = 0; i < t->n_columns; i++) {
        struct guess_column *c = &t->g->columns[t->columns[i]];
        bool weak = gain_of(t, i) <= 1.5 * noise;
        c->weak = weak && c->kind == GUESS_NUMBER;
        c->n_edges = 0;
        if (!weak) keep_best(t, i);
    }
}

/* ---- fitting ---- */

static enum status allocate(struct booster *t, struct error *err)
{
    struct guess *g = t->g;
    if (!ARENA_ARRAY(&t->arena, t->columns, g->n_columns + 1))
        return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++)
        if (is_candidate(&g->columns[i])) t->columns[t->n_columns++] = i;
    if (!t->n_columns) return ST_OK;
    size_t m = t->n_columns + SHADOWS, n = MOST_CELLS / m;
    t->n_all = m;
    t->most_rows = n < MOST_ROWS ? n : MOST_ROWS;
    ARENA_ARRAY(&t->arena, t->values, t->n_columns * t->most_rows);
    ARENA_ARRAY(&t->arena, t->bins, m * t->most_rows);
    ARENA_ARRAY(&t->arena, t->y, g->n_tasks * t->most_rows);
    ARENA_ARRAY(&t->arena, t->edges, m);
    ARENA_ARRAY(&t->arena, t->gains, m);
    ARENA_ARRAY(&t->arena, t->n_bins, m);
    ARENA_ARRAY(&t->arena, t->node, t->most_rows);
    ARENA_ARRAY(&t->arena, t->sorted, t->most_rows);
    ARENA_ARRAY(&t->arena, t->score, t->most_rows);
    ARENA_ARRAY(&t->arena, t->gradient, t->most_rows);
    ARENA_ARRAY(&t->arena, t->hessian, t->most_rows);
    ARENA_ARRAY(&t->arena, t->histogram, (size_t)NODES * BINS);
    return arena_status(&t->arena, "boosted trees", err);
}

enum status guess_bin_edges(struct guess *g, struct error *err)
{
    struct booster t = {.g = g};
    enum status st = allocate(&t, err);
    if (st == ST_OK && t.n_columns)
        st = guess_label_values(g, t.most_rows, add_row, &t, err);
    if (st == ST_OK && t.n_columns && t.n_rows) {
        for (size_t i = 0; i < t.n_columns; i++) find_edges(&t, i, t.sorted);
        for (size_t k = 0; k < SHADOWS; k++) add_shadow(&t, k);
        for (size_t k = 0; k < g->n_tasks; k++) boost(&t, k);
        select_edges(&t);
    }
    arena_close(&t.arena);
    return st;
}
