/* Where boosted trees would part the numbers. A network sees a step in a number only
 * through ids of its parts, and few parts with the right borders need far fewer rows than
 * many of equal size. The trees are small and grow on a sample; only the borders stay.
 *
 * What trees gain by a number also says whether it tells anything, alone or with others:
 * more than the best of some shadows, which are numbers whose rows are shifted.
 *
 * Second-order boosting with histograms, level by level; a missing number is in a part of
 * its own below all others. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

enum { MOST_ROWS = 30000, MOST_CELLS = 2 << 20, BINS = 64, TREES = 60, DEPTH = 3 };
enum { NODES = 1 << DEPTH, LEAST_IN_NODE = 20, SHADOWS = 8 };
static const double shrinkage = 0.2, ridge = 1;

struct bin {
    double gradient, hessian;
    size_t rows;
};

struct cutter {
    struct guess *g;
    size_t *columns;         /* places in g->columns */
    size_t n_columns, n_all; /* n_all: with shadows */
    size_t n_rows, most_rows;
    float *values;        /* [n_columns][most_rows], NaN: missing */
    float *y;             /* [n_tasks][most_rows], NaN: none */
    unsigned char *bins;  /* [n_all][most_rows]; 0: missing */
    float (*edges)[BINS]; /* of a column: edges[b] is the least value of bin b + 1 */
    size_t *n_bins;
    double (*gains)[BINS]; /* of a border below bin b + 1 */
    unsigned char *node;   /* of a row */
    double *score, *gradient, *hessian;
    struct bin *histogram; /* [NODES][BINS] */
};

/* ---- rows ---- */

static bool is_cut(const struct guess_column *c)
{
    return c->width <= 1 &&
           (c->kind == GUESS_NUMBER || (c->kind == GUESS_ID && c->unsure));
}

static void add_row(struct cutter *t, const struct raw_row *row, const double *y)
{
    size_t r = t->n_rows++;
    for (size_t i = 0; i < t->n_columns; i++) {
        const struct raw_field *f = &row->fields[t->columns[i]];
        struct value v;
        double x = (double)NAN;
        if (f->n && (text_number(f->v[0], &v) ||
                     values_number(&t->g->data.values, f->v[0], &v) == VALUES_FIT))
            x = v.kind == VALUE_INT ? (double)v.i : v.f;
        t->values[i * t->most_rows + r] = (float)x;
    }
    for (size_t k = 0; k < t->g->n_tasks; k++) t->y[k * t->most_rows + r] = (float)y[k];
}

/* ---- bins of equally many rows ---- */

static int by_value(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static void find_edges(struct cutter *t, size_t column, float *sorted)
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

/* The bins of a column, evenly chosen, beside the labels of other rows. */
static void add_shadow(struct cutter *t, size_t k)
{
    size_t of = k * t->n_columns / SHADOWS, shadow = t->n_columns + k;
    size_t shift = t->n_rows / 3 + k * t->n_rows / (3 * SHADOWS);
    const unsigned char *from = t->bins + of * t->most_rows;
    unsigned char *to = t->bins + shadow * t->most_rows;
    for (size_t r = 0; r < t->n_rows; r++) to[r] = from[(r + shift) % t->n_rows];
    t->n_bins[shadow] = t->n_bins[of];
}

/* ---- trees ---- */

static double value_of(double gradient, double hessian)
{
    return gradient * gradient / (hessian + ridge);
}

struct border {
    size_t column, bin; /* rows whose bin is above it go right */
    double gain;
};

static void look_for_borders(struct cutter *t, size_t column, size_t n_nodes,
                             struct border *best)
{
    const unsigned char *bins = t->bins + column * t->most_rows;
    memset(t->histogram, 0, n_nodes * BINS * sizeof *t->histogram);
    for (size_t r = 0; r < t->n_rows; r++) {
        if (t->hessian[r] <= 0) continue;
        struct bin *b = &t->histogram[t->node[r] * BINS + bins[r]];
        b->gradient += t->gradient[r];
        b->hessian += t->hessian[r];
        b->rows++;
    }
    for (size_t k = 0; k < n_nodes; k++) {
        const struct bin *h = t->histogram + k * BINS;
        struct bin all = {0, 0, 0}, left = {0, 0, 0};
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
                value_of(left.gradient, left.hessian) +
                value_of(all.gradient - left.gradient, all.hessian - left.hessian) -
                value_of(all.gradient, all.hessian);
            if (gain > best[k].gain) best[k] = (struct border){column, b, gain};
        }
    }
}

static void grow(struct cutter *t)
{
    memset(t->node, 0, t->n_rows);
    for (size_t depth = 0; depth < DEPTH; depth++) {
        struct border best[NODES] = {{0, 0, 0}};
        size_t n_nodes = (size_t)1 << depth;
        for (size_t i = 0; i < t->n_all; i++) look_for_borders(t, i, n_nodes, best);
        for (size_t k = 0; k < n_nodes; k++)
            if (best[k].gain > 0) t->gains[best[k].column][best[k].bin] += best[k].gain;
        for (size_t r = 0; r < t->n_rows; r++) {
            const struct border *b = &best[t->node[r]];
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

static void boost(struct cutter *t, size_t task)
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
        grow(t);
    }
}

/* ---- borders ---- */

/* The shortest number above low, up to high. */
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
static double below(const struct cutter *t, size_t column, float edge)
{
    const float *x = t->values + column * t->most_rows;
    double best = -INFINITY;
    for (size_t r = 0; r < t->n_rows; r++)
        if (x[r] < edge && (double)x[r] > best) best = (double)x[r];
    return best;
}

static void keep_best(struct cutter *t, size_t column)
{
    struct guess_column *c = &t->g->columns[t->columns[column]];
    while (c->n_cuts < GUESS_CUTS) {
        size_t best = 0;
        /* Border 0 is that of missing numbers, which are an id of their own anyway. */
        for (size_t b = 1; b + 1 < t->n_bins[column]; b++)
            if (t->gains[column][b] > t->gains[column][best] || !best) best = b;
        if (!best || t->gains[column][best] <= 0) break;
        t->gains[column][best] = 0;
        float edge = t->edges[column][best];
        double cut = between(below(t, column, edge), (double)edge);
        size_t at = c->n_cuts++;
        for (; at > 0 && c->cuts[at - 1] > cut; at--) c->cuts[at] = c->cuts[at - 1];
        c->cuts[at] = cut;
    }
}

static double gain_of(const struct cutter *t, size_t column)
{
    double sum = 0;
    for (size_t b = 0; b < BINS; b++) sum += t->gains[column][b];
    return sum;
}

/* Half as much again as the best shadow is still chance: there are few of them. */
static void judge(struct cutter *t)
{
    double chance = 0;
    for (size_t i = t->n_columns; i < t->n_all; i++)
        if (gain_of(t, i) > chance) chance = gain_of(t, i);
    for (size_t i = 0; i < t->n_columns; i++) {
        struct guess_column *c = &t->g->columns[t->columns[i]];
        bool weak = gain_of(t, i) <= 1.5 * chance;
        c->weak = weak && c->kind == GUESS_NUMBER;
        c->n_cuts = 0;
        if (!weak) keep_best(t, i);
    }
}

/* ---- the whole ---- */

static enum status allocate(struct cutter *t, struct error *err)
{
    struct guess *g = t->g;
    t->columns = mem_zeroed(g->n_columns + 1, sizeof *t->columns);
    if (!t->columns) return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++)
        if (is_cut(&g->columns[i])) t->columns[t->n_columns++] = i;
    if (!t->n_columns) return ST_OK;
    size_t m = t->n_columns + SHADOWS, n = MOST_CELLS / m;
    t->n_all = m;
    t->most_rows = n < MOST_ROWS ? n : MOST_ROWS;
    t->values = mem_zeroed(m * t->most_rows, sizeof *t->values);
    t->bins = mem_zeroed(m * t->most_rows, 1);
    t->y = mem_zeroed(g->n_tasks * t->most_rows, sizeof *t->y);
    t->edges = mem_zeroed(m, sizeof *t->edges);
    t->gains = mem_zeroed(m, sizeof *t->gains);
    t->n_bins = mem_zeroed(m, sizeof *t->n_bins);
    t->node = mem_zeroed(t->most_rows, 1);
    t->score = mem_zeroed(3 * t->most_rows, sizeof *t->score);
    t->histogram = mem_zeroed((size_t)NODES * BINS, sizeof *t->histogram);
    if (!t->values || !t->bins || !t->y || !t->edges || !t->gains || !t->n_bins ||
        !t->node || !t->score || !t->histogram)
        return guess_no_memory(err);
    t->gradient = t->score + t->most_rows;
    t->hessian = t->gradient + t->most_rows;
    return ST_OK;
}

static enum status read_rows(struct cutter *t, struct error *err)
{
    struct guess_labels *labels;
    struct guess_head *head;
    const struct raw_row *row = NULL;
    const double *y;
    TRY(guess_labels_open(t->g, &labels, err));
    enum status st = guess_head_open(t->g, t->most_rows, guess_labels_columns(labels),
                                     t->g->n_columns, &head, err);
    if (st != ST_OK) {
        guess_labels_close(labels);
        return st;
    }
    while (t->n_rows < t->most_rows && (st = guess_head_next(head, &row, err)) == ST_OK &&
           row)
        if (guess_labels_read(labels, row, &y)) add_row(t, row, y);
    guess_head_close(head);
    guess_labels_close(labels);
    return st;
}

static void clean_up(struct cutter *t)
{
    mem_free(t->columns);
    mem_free(t->values);
    mem_free(t->bins);
    mem_free(t->y);
    mem_free(t->edges);
    mem_free(t->gains);
    mem_free(t->n_bins);
    mem_free(t->node);
    mem_free(t->score);
    mem_free(t->histogram);
}

enum status guess_cuts(struct guess *g, struct error *err)
{
    struct cutter t = {.g = g};
    enum status st = allocate(&t, err);
    if (st == ST_OK && t.n_columns) st = read_rows(&t, err);
    if (st == ST_OK && t.n_columns && t.n_rows) {
        /* Scores are not in use yet: room for a sorted column. */
        for (size_t i = 0; i < t.n_columns; i++) find_edges(&t, i, (float *)t.score);
        for (size_t k = 0; k < SHADOWS; k++) add_shadow(&t, k);
        for (size_t k = 0; k < g->n_tasks; k++) boost(&t, k);
        judge(&t);
    }
    clean_up(&t);
    return st;
}
