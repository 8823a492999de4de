/* Ages are counted in rows, not in seconds. A quiet night then forgets little, and a few wrong times
 * take only a few places. */
#include "data/prepared/retrieval/latest_rows.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/math/fmath.h"

enum {
    SHORTEST_HALF_LIFE = 32, /* rows */
    FORECAST_ROWS = 16384,   /* the newest ones, by which a half-life is judged */
    /* A forecast does not know the rows just before, which are often those of the same visit. */
    FORECAST_LAG = 64,
    MOST_HALVINGS = 20 /* between one time and the next */
};

/* Each row adds this weight, so that old rows still order the items that have no newer ones. */
static const double LEAST_WEIGHT = 1e-6;

void latest_rows_close(struct latest_rows *l)
{
    mem_free(l->v);
    *l = (struct latest_rows){0};
}

static int newest_first(const void *a, const void *b)
{
    const struct latest_entry *x = a, *y = b;
    if (x->time != y->time) return x->time > y->time ? -1 : 1;
    return (x->place > y->place) - (x->place < y->place);
}

static uint32_t sum_of(uint32_t a, uint32_t b)
{
    return a < UINT32_MAX - b ? a + b : UINT32_MAX;
}

static uint32_t larger_of(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* `join` gives the rows of two entries of one item and one time. */
static void sort_with(struct latest_rows *l, uint32_t (*join)(uint32_t, uint32_t))
{
    size_t n = 0;
    if (l->n) qsort(l->v, l->n, sizeof *l->v, newest_first);
    for (const struct latest_entry *e = l->v; e < l->v + l->n; e++) {
        if (n >= LATEST_ENTRIES && e->time < l->v[n - 1].time) break;
        if (n && !newest_first(&l->v[n - 1], e))
            l->v[n - 1].rows = join(l->v[n - 1].rows, e->rows);
        else
            l->v[n++] = *e;
    }
    l->n = l->n_sorted = n;
}

void latest_rows_sort(struct latest_rows *l)
{
    if (l->n_sorted < l->n) sort_with(l, sum_of);
}

enum status latest_rows_add(struct latest_rows *l, struct latest_entry entry,
                            struct error *err)
{
    bool is_full = l->n_sorted >= LATEST_ENTRIES;
    if (!isfinite(entry.time) || (is_full && entry.time < l->v[l->n_sorted - 1].time))
        return ST_OK;
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, "the latest rows", err));
    l->v[l->n++] = entry;
    if (l->n >= 2 * l->n_sorted + LATEST_ENTRIES) latest_rows_sort(l);
    return ST_OK;
}

bool latest_rows_have(const struct latest_rows *l, double time, uint32_t place)
{
    const struct latest_entry key = {.time = time, .place = place};
    return l->n && bsearch(&key, l->v, l->n, sizeof key, newest_first);
}

bool latest_rows_reach(const struct latest_rows *l, double time)
{
    return l->n < LATEST_ENTRIES || time >= l->v[l->n - 1].time;
}

enum status latest_rows_unite(struct latest_rows *l, const struct latest_rows *other,
                              struct error *err)
{
    assert(l->n_sorted == l->n && other->n_sorted == other->n);
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + other->n, "the latest rows", err));
    for (size_t i = 0; i < other->n; i++) l->v[l->n++] = other->v[i];
    sort_with(l, larger_of);
    return ST_OK;
}

void latest_rows_limit_time(struct latest_rows *l, double time)
{
    assert(l->n_sorted == l->n);
    if (time == -(double)INFINITY) l->n = l->n_sorted = 0;
    if (!l->n || l->v[0].time <= time) return;
    for (size_t i = 0; i < l->n && l->v[i].time > time; i++) l->v[i].time = time;
    sort_with(l, sum_of);
}

/* ---- weights ---- */

/* The weights of the rows up to some time. Newer rows get larger weights, so older ones stay. */
struct fading {
    const struct latest_rows *rows;
    double half_life;
    double *weights; /* [n_items] */
    size_t n_items;
    size_t n_left;        /* entries that have not been taken, which are the first ones */
    double n_taken;       /* rows */
    double unit;          /* the weight of the last of them */
    double sum, squares;  /* of the weights */
    double growth_of_one; /* of the unit, for a time with one row */
};

static void restart(struct fading *f, double half_life)
{
    *f = (struct fading){f->rows,
                         half_life,
                         f->weights,
                         f->n_items,
                         f->rows->n,
                         .unit = 1,
                         .growth_of_one = fmath_exp(M_LN2 / half_life)};
    for (size_t i = 0; i < f->n_items; i++) f->weights[i] = 0;
}

/* Gives the number of rows at the time of entry end - 1, and the first entry of that time. */
static double rows_of_time(const struct latest_rows *l, size_t end, size_t *first)
{
    double rows = 0;
    for (*first = end; *first > 0 && l->v[*first - 1].time == l->v[end - 1].time;)
        rows += l->v[--*first].rows;
    return rows;
}

static void rescale(struct fading *f)
{
    for (size_t i = 0; i < f->n_items; i++) f->weights[i] /= f->unit;
    f->sum /= f->unit;
    f->squares /= f->unit * f->unit;
    f->unit = 1;
}

/* Takes the times that end within the oldest so many rows. The rows of one time weigh the same. */
static void take_until(struct fading *f, double n_rows)
{
    while (f->n_left) {
        size_t first;
        double rows = rows_of_time(f->rows, f->n_left, &first);
        if (f->n_taken + rows > n_rows) return;
        f->unit *= rows == 1
                       ? f->growth_of_one
                       : fmath_exp(M_LN2 * fmin(rows / f->half_life, MOST_HALVINGS));
        if (f->unit > 0x1p400) rescale(f);
        for (; f->n_left > first; f->n_left--) {
            const struct latest_entry *e = &f->rows->v[f->n_left - 1];
            double more = f->unit * e->rows;
            assert(e->place < f->n_items);
            f->squares += more * (2 * f->weights[e->place] + more);
            f->weights[e->place] += more;
            f->sum += more;
        }
        f->n_taken += rows;
    }
}

/* The quadratic score of the items' shares as forecasts of the newest rows. Higher is better. Unlike
 * the likelihood, it depends most on the frequent items, which are those of a list. */
static double forecast_score(struct fading *f, double n_rows)
{
    const struct latest_rows *l = f->rows;
    double score = 0, older = 0, unjudged = n_rows - fmin(FORECAST_ROWS, n_rows / 2);
    for (size_t end = l->n, first; end > 0; end = first) {
        double rows = rows_of_time(l, end, &first);
        if (older + rows > unjudged) take_until(f, older - FORECAST_LAG);
        if (f->sum > 0)
            for (size_t i = first; i < end; i++) {
                double share = f->weights[l->v[i].place] / f->sum;
                score += l->v[i].rows * (2 * share - f->squares / (f->sum * f->sum));
            }
        older += rows;
    }
    return score;
}

/* Of half-lives with equal scores, the longest is taken. */
static double best_half_life(struct fading *f, double n_rows)
{
    double best = SHORTEST_HALF_LIFE, best_score = -INFINITY;
    for (uint64_t half_life = SHORTEST_HALF_LIFE; (double)half_life <= 2 * n_rows;
         half_life *= 2) {
        restart(f, (double)half_life);
        double score = forecast_score(f, n_rows);
        if (score < best_score) continue;
        best_score = score;
        best = (double)half_life;
    }
    return best;
}

enum status latest_rows_weigh(const struct latest_rows *l, size_t n_items, float *weights,
                              struct error *err)
{
    assert(l->n_sorted == l->n);
    struct fading f = {.rows = l, .n_items = n_items};
    double n_rows = 0;
    f.weights = mem_array(n_items, sizeof *f.weights);
    if (!f.weights) return mem_error(err, "the latest rows", n_items * sizeof *f.weights);
    for (size_t i = 0; i < l->n; i++) n_rows += l->v[i].rows;
    restart(&f, best_half_life(&f, n_rows));
    take_until(&f, n_rows);
    rescale(&f);
    for (size_t i = 0; i < l->n; i++)
        f.weights[l->v[i].place] += LEAST_WEIGHT * l->v[i].rows;
    for (size_t i = 0; i < n_items; i++) weights[i] = (float)f.weights[i];
    mem_free(f.weights);
    return ST_OK;
}
