/* Describes numeric columns with gradient-boosted trees. A network learns a step or a bend in
 * a number much faster from a piecewise-linear encoding (Gorishniy et al. 2022), and a few
 * pieces with the right edges need far fewer rows than many quantiles. The trees are small
 * and fitted on a sample; only their split points are kept.
 *
 * A column's total gain also tells whether it has any signal. It is compared with the gain
 * of shadow columns, which are real columns with their values drawn from random rows.
 *
 * The method is second-order boosting on histograms, level by level. Missing values have
 * their own bin, below all others. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/hash.h"
#include "common/base/parallel.h"
#include "common/base/threads.h"
#include "common/math/fmath.h"
#include "data/feature/values/values.h"

enum { MOST_ROWS = 30000, MOST_CELLS = 2 << 20, BINS = 64, TREES = 60, DEPTH = 3 };
enum { NODES = 1 << DEPTH, LEAST_IN_NODE = 20, SHADOWS = 8 };
/* Limits of the piecewise-linear encoding: the most pieces of one column, about the most of all columns, and the
 * number of columns that get finer pieces. */
enum { COLUMN_PIECES = 8, MOST_PIECES = 96, FINE_COLUMNS = 5 };
static const double shrinkage = 0.2, ridge = 1;

/* The elements of row_sums, which holds the sums of gradients and hessians, and the count, of a set of rows. It is a
 * SIMD vector, so that one instruction adds a row. */
enum { GRADIENT, HESSIAN, ROWS };
typedef double row_sums VECTOR_OF(4 * sizeof(double));

struct tree_split {
    size_t column, bin; /* the split; rows whose bin is above `bin` go right */
    double gain;
};

struct booster {
    struct guess *g;
    struct arena arena;         /* owns all arrays */
    size_t *columns;            /* [n_columns] indexes into g->columns */
    size_t n_columns, n_all;    /* n_all includes the shuffled columns that measure noise */
    struct guess_shape *shapes; /* [g->n_columns] the result */
    size_t n_rows, most_rows;
    uint64_t stride;            /* every stride-th row is kept */
    struct tally_value *sorted; /* [2 * most_rows] scratch to sort one column; .n is the row's index */
    float *values;              /* [n_columns][most_rows], NaN: missing */
    float *y;                   /* [n_tasks][most_rows] the labels; NaN: no label */
    unsigned char *bins;        /* [n_all][most_rows] each value's bin; 0: missing */
    float (*edges)[BINS];       /* [n_all]; edges[b] is the least value of bin b + 1 */
    size_t *n_bins;
    double (*gains)[BINS]; /* [n_all]; total gain of splitting after bin b */
    unsigned char *node;   /* [most_rows] each row's node in the current tree */
    double *score;
    row_sums *of_row; /* [most_rows] each row's gradient, hessian and count */
    struct threads *pool;
    size_t task, n_nodes;               /* the current tree's task, and the nodes of its deepest level */
    struct tree_split (*splits)[NODES]; /* [n_all] each column's best split of each node */
};

/* ---- rows ---- */

static bool is_candidate(const struct guess_column *c)
{
    return c->width <= 1 && (c->kind == GUESS_NUMBER || (c->kind == GUESS_ID && c->unsure));
}

static float number_of(const struct booster *t, struct text text)
{
    struct value v;
    if (!text_number(text, &v) && values_number(&t->g->data.values, text, &v) != VALUES_OK) return NAN;
    return (float)(v.kind == VALUE_INT ? (double)v.i : v.f);
}

/* Returns the index of a block's row in the booster's arrays, or SIZE_MAX if the row is not sampled. */
static size_t place_of(const struct booster *t, const struct row_block *b, size_t row)
{
    const uint64_t seen = b->first_row + row;
    return seen % t->stride || seen / t->stride >= t->most_rows ? SIZE_MAX : seen / t->stride;
}

static void add_labels(struct booster *t, const struct row_block *b)
{
    const double *y = row_numbers(b, t->g->n_columns);
    for (size_t row = 0; row < b->n_rows; row++, y += t->g->n_tasks) {
        const size_t r = place_of(t, b, row);
        if (r == SIZE_MAX) continue;
        for (size_t k = 0; k < t->g->n_tasks; k++) t->y[k * t->most_rows + r] = (float)y[k];
        t->n_rows = r + 1;
    }
}

static bool add_block(void *arg, size_t i, const struct row_block *b)
{
    struct booster *t = arg;
    const char *at = b->streams[t->columns[i]].text;
    struct text text = {0};
    if (!i) add_labels(t, b);
    for (size_t row = 0; row < b->n_rows; row++) {
        const bool has_value = row_get_first(&at, &text);
        const size_t r = place_of(t, b, row);
        if (r != SIZE_MAX) t->values[i * t->most_rows + r] = has_value ? number_of(t, text) : NAN;
    }
    return true;
}

/* ---- quantile bins ---- */

/* Fills t->sorted with the column's values that are not missing. Returns their number. */
static size_t sort_column(struct booster *t, size_t column)
{
    const float *x = t->values + column * t->most_rows;
    size_t n = 0;
    for (size_t r = 0; r < t->n_rows; r++)
        if (isfinite(x[r])) t->sorted[n++] = (struct tally_value){x[r], r};
    guess_sort_with(t->sorted, t->sorted + n, n);
    return n;
}

static void find_bins(struct booster *t, size_t column)
{
    const float *x = t->values + column * t->most_rows;
    float *edges = t->edges[column];
    size_t n = sort_column(t, column), bins = 1;
    if (n) edges[0] = (float)t->sorted[0].number;
    /* Each bin takes its share of the remaining rows, so a frequent value uses only one. */
    for (size_t i = 1, start = 0; i < n && bins < BINS - 1; i++) {
        if (t->sorted[i].number == t->sorted[i - 1].number) continue;
        if ((i - start) * (BINS - bins) < n - start) continue;
        edges[bins++] = (float)t->sorted[i].number;
        start = i;
    }
    t->n_bins[column] = n ? bins + 1 : 1;
    unsigned char *out = t->bins + column * t->most_rows;
    for (size_t r = 0; r < t->n_rows; r++) {
        size_t low = 0, high = n ? bins : 0; /* a binary search counts the edges at or below x */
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

/* Makes a shadow column, which measures the gain of pure noise, from random rows of a real one. Any order that it
 * kept would carry signal in files that are sorted by time. */
static void add_shadow(struct booster *t, size_t k)
{
    size_t of = k * t->n_columns / SHADOWS, shadow = t->n_columns + k;
    const unsigned char *from = t->bins + of * t->most_rows;
    unsigned char *to = t->bins + shadow * t->most_rows;
    for (size_t r = 0; r < t->n_rows; r++) to[r] = from[hash_pair(k, r) % t->n_rows];
    t->n_bins[shadow] = t->n_bins[of];
}

/* ---- trees ---- */

static double leaf_score(const row_sums *leaf)
{
    return (*leaf)[GRADIENT] * (*leaf)[GRADIENT] / ((*leaf)[HESSIAN] + ridge);
}

static inline void add_row(row_sums *bin, const row_sums *row)
{
    if (!((*row)[HESSIAN] <= 0)) *bin += *row;
}

/* Sums the rows of a column by bin. A load may have to wait until the addresses of all earlier stores are known, so
 * the bins of several rows are looked up before any of them changes. */
VECTOR_CLONES static void fill_histogram(const struct booster *t, size_t column, row_sums *histogram)
{
    enum { AT_ONCE = 8 };
    const unsigned char *bins = t->bins + column * t->most_rows, *node = t->node;
    const row_sums *of_row = t->of_row;
    const size_t n = t->n_rows;
    size_t r = 0;
    for (; r + AT_ONCE <= n; r += AT_ONCE) {
        size_t at[AT_ONCE];
        for (size_t i = 0; i < AT_ONCE; i++) at[i] = (size_t)node[r + i] * BINS + bins[r + i];
        for (size_t i = 0; i < AT_ONCE; i++) add_row(&histogram[at[i]], &of_row[r + i]);
    }
    for (; r < n; r++) add_row(&histogram[(size_t)node[r] * BINS + bins[r]], &of_row[r]);
}

static void find_splits(struct booster *t, size_t column, size_t n_nodes, struct tree_split *best)
{
    _Alignas(sizeof(row_sums)) row_sums histogram[NODES * BINS];
    memset(histogram, 0, n_nodes * BINS * sizeof *histogram);
    memset(best, 0, n_nodes * sizeof *best);
    fill_histogram(t, column, histogram);
    for (size_t k = 0; k < n_nodes; k++) {
        const row_sums *h = histogram + k * BINS;
        row_sums all = {0}, left = {0};
        for (size_t b = 0; b < t->n_bins[column]; b++) all += h[b];
        for (size_t b = 0; b + 1 < t->n_bins[column]; b++) {
            left += h[b];
            const row_sums right = all - left;
            if (left[ROWS] < LEAST_IN_NODE || right[ROWS] < LEAST_IN_NODE) continue;
            double gain = leaf_score(&left) + leaf_score(&right) - leaf_score(&all);
            if (gain > best[k].gain) best[k] = (struct tree_split){column, b, gain};
        }
    }
}

static void split_columns(void *arg, size_t thread)
{
    struct booster *t = arg;
    for (size_t i = thread; i < t->n_all; i += threads_size(t->pool)) find_splits(t, i, t->n_nodes, t->splits[i]);
}

static void grow_tree(struct booster *t)
{
    memset(t->node, 0, t->n_rows);
    for (size_t depth = 0; depth < DEPTH; depth++) {
        struct tree_split best[NODES] = {{0, 0, 0}};
        size_t n_nodes = t->n_nodes = (size_t)1 << depth;
        threads_run(t->pool, "splits", split_columns, t);
        for (size_t i = 0; i < t->n_all; i++)
            for (size_t k = 0; k < n_nodes; k++)
                if (t->splits[i][k].gain > best[k].gain) best[k] = t->splits[i][k];
        for (size_t k = 0; k < n_nodes; k++)
            if (best[k].gain > 0) t->gains[best[k].column][best[k].bin] += best[k].gain;
        for (size_t r = 0; r < t->n_rows; r++) {
            const struct tree_split *b = &best[t->node[r]];
            bool right = (b->gain > 0) & (t->bins[b->column * t->most_rows + r] > b->bin);
            t->node[r] = (unsigned char)(2 * t->node[r] + right);
        }
    }
    row_sums leaves[NODES] = {{0}};
    for (size_t r = 0; r < t->n_rows; r++) leaves[t->node[r]] += t->of_row[r];
    double step[NODES];
    for (size_t k = 0; k < NODES; k++) step[k] = shrinkage * leaves[k][GRADIENT] / (leaves[k][HESSIAN] + ridge);
    for (size_t r = 0; r < t->n_rows; r++) t->score[r] -= step[t->node[r]];
}

/* Whether a numeric column acts like an id, with an effect of each single value that the trees' splits could not
 * capture. That shows as residuals that agree more than by chance among rows with the same value. The statistic is
 * the sum of the products of all such pairs, divided by its standard deviation. */
static bool is_coded(struct booster *t, size_t column)
{
    size_t n = sort_column(t, column);
    double products = 0, variance = 0;
    for (size_t i = 0; i < n;) {
        double sum = 0, squares = 0;
        for (double value = t->sorted[i].number; i < n && t->sorted[i].number == value; i++) {
            double residual = t->of_row[t->sorted[i].n][GRADIENT];
            products += residual * sum;
            variance += residual * residual * squares;
            sum += residual;
            squares += residual * residual;
        }
    }
    return products > 2.5 * sqrt(variance);
}

static void find_gradients(void *arg, size_t thread)
{
    const struct booster *t = arg;
    const float *y = t->y + t->task * t->most_rows;
    const struct guess_task *of = &t->g->tasks[t->task];
    double mean = of->sum / (double)of->labelled;
    double deviation = sqrt(of->squares / (double)of->labelled - mean * mean);
    bool binary = of->loss == LOSS_BCE;
    const size_t n = threads_size(t->pool), end = t->n_rows * (thread + 1) / n;
    for (size_t r = t->n_rows * thread / n; r < end; r++) {
        double p = binary ? fmath_sigmoid(t->score[r]) : t->score[r];
        double target = binary ? (double)y[r] : ((double)y[r] - mean) / deviation;
        bool known = !isnan(y[r]) && (binary || deviation > 0);
        t->of_row[r] = known ? (row_sums){p - target, binary ? p * (1 - p) : 1, 1} : (row_sums){0};
    }
}

static void boost(struct booster *t, size_t task)
{
    const struct guess_task *of = &t->g->tasks[task];
    double mean = of->sum / (double)of->labelled;
    if (!(of->low < of->high)) return;
    double start = of->loss == LOSS_BCE ? fmath_log(mean / (1 - mean)) : 0;
    t->task = task;
    for (size_t r = 0; r < t->n_rows; r++) t->score[r] = start;
    for (size_t tree = 0; tree < TREES; tree++) {
        threads_run(t->pool, "gradients", find_gradients, t);
        grow_tree(t);
    }
    for (size_t i = 0; i < t->n_columns; i++) t->shapes[t->columns[i]].coded |= is_coded(t, i);
}

/* ---- the best edges ---- */

/* The number with the fewest digits within `slack` of x, which keeps the draft readable. */
static double shortest(double x, double slack)
{
    char text[64];
    for (int digits = 1; digits < 9; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, x);
        if (fabs(strtod(text, NULL) - x) <= slack) return strtod(text, NULL);
    }
    return x;
}

/* Stores the column's bin edges: `inner`, between two outer edges that exclude the extreme values. */
static void keep_edges(struct booster *t, size_t column, enum guess_pieces kind, const double *inner, size_t n_inner)
{
    struct guess_shape *s = &t->shapes[t->columns[column]];
    size_t n_values = sort_column(t, column), n = 0;
    double edges[GUESS_EDGES];
    if (!n_inner) return;
    edges[n++] = t->sorted[n_values / 200].number;
    for (size_t i = 0; i <= n_inner; i++) {
        double x = i < n_inner ? inner[i] : t->sorted[n_values - 1 - n_values / 200].number;
        if (x > edges[n - 1]) edges[n++] = x;
    }
    s->n_edges[kind] = n > 2 ? n : 0;
    for (size_t i = 0; i < s->n_edges[kind]; i++) {
        double gap = fmin(i ? edges[i] - edges[i - 1] : HUGE_VAL, i + 1 < n ? edges[i + 1] - edges[i] : HUGE_VAL);
        s->edges[kind][i] = shortest(edges[i], gap / 100);
    }
}

/* Chooses the edges of the column's piecewise-linear encoding. They are n quantiles of the boosted trees' split
 * points, with each split weighted by the square root of its gain. If several quantiles fall on one split, the label
 * jumps there. The previous histogram bin's edge is then added too, which gives a narrow, steep piece. */
static void choose_edges(struct booster *t, size_t column, size_t n, bool fine)
{
    const double *gains = t->gains[column];
    const float *bins = t->edges[column];
    size_t n_inner = 0, n_bins = t->n_bins[column];
    double total = 0, passed = 0, inner[GUESS_EDGES];
    /* The loops skip the split after bin 0. That bin holds the missing values, which need no edge, because the model
     * gets a separate indicator for them. */
    for (size_t b = 1; b + 1 < n_bins; b++) total += sqrt(gains[b]);
    for (size_t b = 1, k = 0; total > 0 && b + 1 < n_bins; b++) {
        size_t before = k;
        passed += sqrt(gains[b]);
        while (k < n && ((double)k + 0.5) * total <= passed * (double)n) k++;
        if (k > before + 1) inner[n_inner++] = bins[b - 1];
        if (k > before) inner[n_inner++] = bins[b];
    }
    keep_edges(t, column, PIECES_TREES, inner, n_inner);
    if (fine && n_bins > GUESS_EDGES)
        for (n_inner = 0; n_inner < GUESS_EDGES - 2; n_inner++)
            inner[n_inner] = bins[(n_inner + 1) * (n_bins - 1) / (GUESS_EDGES - 1)];
    keep_edges(t, column, PIECES_FINE, inner, n_inner);
}

static double gain_of(const struct booster *t, size_t column)
{
    double sum = 0;
    for (size_t b = 0; b < BINS; b++) sum += t->gains[column][b];
    return sum;
}

/* Marks the columns without signal, and gives the others linear pieces by their gain. Only a few shuffled columns
 * measure the noise, so up to 1.5 times their best gain still counts as noise. */
static void select_edges(struct booster *t)
{
    double noise = 1, wanted = 0;
    for (size_t i = t->n_columns; i < t->n_all; i++) noise = fmax(noise, gain_of(t, i));
    for (size_t i = 0; i < t->n_columns; i++) {
        t->shapes[t->columns[i]].weak = gain_of(t, i) <= 1.5 * noise;
        if (!t->shapes[t->columns[i]].weak) wanted += 1 + fmin(sqrt(gain_of(t, i) / noise), COLUMN_PIECES);
    }
    for (size_t i = 0; i < t->n_columns; i++) {
        if (t->shapes[t->columns[i]].weak) continue;
        double n = fmin(sqrt(gain_of(t, i) / noise), COLUMN_PIECES);
        size_t rank = 0;
        for (size_t k = 0; k < t->n_columns && rank < FINE_COLUMNS; k++) rank += gain_of(t, k) > gain_of(t, i);
        choose_edges(t, i, (size_t)round(n * fmin(1, MOST_PIECES / wanted)), rank < FINE_COLUMNS);
    }
}

/* ---- fitting ---- */

static enum status allocate(struct booster *t, struct error *err)
{
    struct guess *g = t->g;
    if (!ARENA_ARRAY(g->arena, t->shapes, g->n_columns + 1) || !ARENA_ARRAY(&t->arena, t->columns, g->n_columns + 1))
        return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++)
        if (is_candidate(&g->columns[i])) t->columns[t->n_columns++] = i;
    if (!t->n_columns) return ST_OK;
    size_t m = t->n_columns + SHADOWS, n = MOST_CELLS / m;
    t->n_all = m;
    t->most_rows = n < MOST_ROWS ? n : MOST_ROWS;
    t->stride = (uint64_t)fmax(1, round((double)g->rows_seen / (double)t->most_rows));
    ARENA_ARRAY(&t->arena, t->values, t->n_columns * t->most_rows);
    ARENA_ARRAY(&t->arena, t->bins, m * t->most_rows);
    ARENA_ARRAY(&t->arena, t->y, g->n_tasks * t->most_rows);
    ARENA_ARRAY(&t->arena, t->edges, m);
    ARENA_ARRAY(&t->arena, t->gains, m);
    ARENA_ARRAY(&t->arena, t->n_bins, m);
    ARENA_ARRAY(&t->arena, t->node, t->most_rows);
    ARENA_ARRAY(&t->arena, t->sorted, 2 * t->most_rows);
    ARENA_ARRAY(&t->arena, t->score, t->most_rows);
    ARENA_ARRAY(&t->arena, t->of_row, t->most_rows);
    ARENA_ARRAY(&t->arena, t->splits, m);
    return arena_status(&t->arena, "boosted trees", err);
}

enum status guess_bin_edges(struct guess *g, const struct guess_shape **shapes, struct error *err)
{
    struct booster t = {.g = g};
    enum status st = allocate(&t, err);
    if (st == ST_OK && t.n_columns) st = guess_label_values(g, g->rows_seen, t.n_columns, add_block, &t, err);
    if (st == ST_OK) st = threads_create_up_to(parallel_threads(guess_threads(t.n_rows), t.n_all), &t.pool, err);
    if (st == ST_OK && t.n_columns && t.n_rows) {
        for (size_t i = 0; i < t.n_columns; i++) find_bins(&t, i);
        for (size_t k = 0; k < SHADOWS; k++) add_shadow(&t, k);
        for (size_t k = 0; k < g->n_tasks; k++) boost(&t, k);
        select_edges(&t);
    }
    threads_destroy(t.pool);
    arena_close(&t.arena);
    *shapes = t.shapes;
    return st;
}
