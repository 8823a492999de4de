/* Computes the items' popularity from positive rows whose weights decay with age. A row's age is the number of later
 * rows, not of seconds. So little is forgotten during a quiet night, and a few wrong times shift the ages by only a
 * few rows.
 *
 * The list of popular items and the items' trends each search for their own half-life. They judge a forecast
 * differently, because the list needs only the top few items to be right, while every item has a trend. */
#include "data/prepared/retrieval/popularity.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/fmath.h"
#include "data/feature/values/values.h"

#define WHAT "the popularity of the items"

enum {
    SHORTEST_HALF_LIFE = 32, /* the least half-life that is tried, counted in rows */
    MOST_HALVINGS = 20,      /* limits the decay of the weights between two successive timestamps */
    FORECAST_ROWS = 16384,   /* the newest rows, on which a forecast of the popular items is judged */
    /* When a half-life is tested by how well it predicts a row's item, this many rows just before that row are not
     * used. They often belong to the same visit, which a served list of popular items would not know of yet. */
    FORECAST_LAG = 64,
    FEWEST_JUDGES = 100, /* the fewest rows by which trends are judged */
    FEWEST_TICKS = 4096  /* times that are not dates need this many values to count as a clock */
};

/* Each row adds this weight, so that old rows still order the items that have no newer ones. */
static const double LEAST_WEIGHT = 1e-6;
static const double JUDGED_SHARE = 0.1; /* the share of the rows, the latest, by which trends are judged */
/* The rows' times are taken for positions, and not for clock times, if the newest rows come at less than this share of
 * the mean rate of all rows. */
static const double SLOWEST_PACE = 0.25;
/* The least gain in log-likelihood for which trends are used, in nats for each row. A smaller one would only add
 * noise to the biases. */
static const double LEAST_GAIN = 0.005;
static const double SMOOTHINGS[] = {0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30};

/* The items' decaying popularity, from the rows up to some time. Newer rows get larger weights, so that older
 * weights need not be lowered. */
struct fading {
    const struct latest_rows *rows;
    size_t n_items;
    double *weights; /* [n_items] the summed weights of each item's rows */
    double half_life;
    size_t n_left;        /* so many of the newest entries of `rows` have not been weighed yet */
    double n_taken;       /* the rows that have been added to the weights */
    double unit;          /* the weight of the newest row added so far; it grows, so that older rows fade */
    double sum, squares;  /* the sum of the items' weights, and of their squares */
    double growth_of_one; /* the factor by which `unit` grows for each row: 2^(1 / half_life) */
};

/* A catalogue's counts and latest positive rows, without a user's repeats of an item and without crawlers. */
struct popularity {
    struct latest_rows latest; /* the latest positive rows; their memory is in the arena */
    double n_rows;             /* the number of rows in `latest` */
    size_t n_items;
    double *counts; /* [n_items] each item's positive rows; while judging a forecast, only the older ones */
    struct fading fading;
    struct arena arena;
};

/* ---- the rows that count ---- */

static double rows_before(const struct latest_rows *l, size_t end)
{
    double rows = 0;
    for (size_t i = 0; i < end; i++) rows += l->v[i].rows;
    return rows;
}

/* Returns the index of the first entry of `l` after those that hold the newest n_rows rows. If entries with equal
 * times would be separated there, it returns the index after all of them. */
static size_t entry_after(const struct latest_rows *l, double n_rows)
{
    size_t i = 0;
    for (double taken = 0; i < l->n && taken < n_rows; i++) taken += l->v[i].rows;
    while (i > 0 && i < l->n && l->v[i].time == l->v[i - 1].time) i++;
    return i;
}

static void drop_surplus(struct popularity *p, const struct latest_users *users, const uint32_t *surplus)
{
    struct latest_rows *l = &p->latest;
    for (size_t i = 0; i < users->n; i++) {
        const struct user_entry *e = &users->v[i];
        if (!surplus[i]) continue;
        p->counts[e->place] = fmax(p->counts[e->place] - surplus[i], 0);
        latest_rows_subtract(l, (struct latest_entry){e->time, e->place, surplus[i]});
    }
    size_t n = 0;
    for (size_t i = 0; i < l->n; i++)
        if (l->v[i].rows) l->v[n++] = l->v[i];
    l->n = l->n_sorted = n;
}

/* Fills `p` from a catalogue, without a user's repeats of an item and without crawlers. The caller closes the arena,
 * also after a failure. */
static enum status count_rows(const struct catalogue *c, struct popularity *p, struct error *err)
{
    const struct latest_rows *all = catalogue_view_latest(c);
    const size_t n = catalogue_size(c);
    uint32_t *surplus;
    assert(all->n_sorted == all->n);
    *p = (struct popularity){
        .latest = {.n = all->n, .n_sorted = all->n}, .n_items = n, .fading = {.rows = &p->latest, .n_items = n}};
    ARENA_ARRAY(&p->arena, p->latest.v, all->n);
    ARENA_ARRAY(&p->arena, p->counts, n);
    ARENA_ARRAY(&p->arena, p->fading.weights, n);
    ARENA_ARRAY(&p->arena, surplus, all->users.n);
    TRY(arena_status(&p->arena, WHAT, err));
    for (size_t i = 0; i < all->n; i++) p->latest.v[i] = all->v[i];
    for (size_t i = 0; i < n; i++) p->counts[i] = (double)catalogue_count(c, i);
    TRY(latest_users_surplus(&all->users, surplus, err));
    drop_surplus(p, &all->users, surplus);
    p->n_rows = rows_before(&p->latest, p->latest.n);
    return ST_OK;
}

enum status popularity_ever(const struct catalogue *c, float *rows, struct error *err)
{
    struct popularity p;
    enum status st = count_rows(c, &p, err);
    for (size_t i = 0; st == ST_OK && i < p.n_items; i++) rows[i] = (float)p.counts[i];
    arena_close(&p.arena);
    return st;
}

/* ---- fading weights ---- */

static void restart(struct fading *f, double half_life)
{
    *f = (struct fading){.rows = f->rows,
                         .n_items = f->n_items,
                         .weights = f->weights,
                         .half_life = half_life,
                         .n_left = f->rows->n,
                         .unit = 1,
                         .growth_of_one = fmath_exp(M_LN2 / half_life)};
    for (size_t i = 0; i < f->n_items; i++) f->weights[i] = 0;
}

/* Finds the entries [*first, end) that have the same time as entry end - 1, and returns how many rows they hold. */
static double rows_of_time(const struct latest_rows *l, size_t end, size_t *first)
{
    double rows = 0;
    for (*first = end; *first > 0 && l->v[*first - 1].time == l->v[end - 1].time;) rows += l->v[--*first].rows;
    return rows;
}

static void rescale(struct fading *f)
{
    for (size_t i = 0; i < f->n_items; i++) f->weights[i] /= f->unit;
    f->sum /= f->unit;
    f->squares /= f->unit * f->unit;
    f->unit = 1;
}

/* Adds rows to the items' decaying weights, oldest first, until at most n_rows are weighed in all. The rows of one
 * time are added together, and weigh the same. */
static void take_until(struct fading *f, double n_rows)
{
    while (f->n_left) {
        size_t first;
        double rows = rows_of_time(f->rows, f->n_left, &first);
        if (f->n_taken + rows > n_rows) return;
        f->unit *= rows == 1 ? f->growth_of_one : fmath_exp(M_LN2 * fmin(rows / f->half_life, MOST_HALVINGS));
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

struct forecast {
    double score; /* how well the half-life predicts newer rows; higher is better */
    double half_life, smoothing;
};
/* Tests one half-life of popularity. It adds the older rows to the items' decaying weights in p->fading, which is
 * empty at first, and scores how well these weights predict the items of the newer rows. */
typedef struct forecast judge_fn(struct popularity *p);

/* Finds the half-life of popularity that `judge` scores highest, doubling it from `shortest` to `longest` rows. In a
 * tie the longer one wins. Afterwards p->fading has the items' weights from all rows, decayed with that half-life. */
static struct forecast weigh_by_best(struct popularity *p, judge_fn *judge, unsigned shortest, double longest)
{
    struct forecast best = {.score = -INFINITY, .half_life = shortest};
    for (uint64_t half_life = shortest; (double)half_life <= longest; half_life *= 2) {
        restart(&p->fading, (double)half_life);
        const struct forecast tried = judge(p);
        if (tried.score >= best.score) best = tried;
    }
    restart(&p->fading, best.half_life);
    take_until(&p->fading, p->n_rows);
    rescale(&p->fading);
    return best;
}

/* ---- popular lately ---- */

/* Scores how well the items' shares of the decayed weights predict the items of the newest rows. It uses the
 * quadratic (Brier) score. Unlike the likelihood, that depends mostly on the frequent items, which are those that a
 * list of popular items shows. */
static struct forecast judge_list(struct popularity *p)
{
    struct fading *f = &p->fading;
    const struct latest_rows *l = f->rows;
    double score = 0, older = 0, unjudged = p->n_rows - fmin(FORECAST_ROWS, p->n_rows / 2);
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
    return (struct forecast){.score = score, .half_life = f->half_life};
}

static void fill_weights(struct popularity *p, float *weights)
{
    const struct latest_rows *l = &p->latest;
    weigh_by_best(p, judge_list, SHORTEST_HALF_LIFE, 2 * p->n_rows);
    for (size_t i = 0; i < l->n; i++) p->fading.weights[l->v[i].place] += LEAST_WEIGHT * l->v[i].rows;
    for (size_t i = 0; i < p->n_items; i++) weights[i] = (float)p->fading.weights[i];
}

enum status popularity_lately(const struct catalogue *c, float *weights, struct error *err)
{
    if (!catalogue_view_latest(c)->n) return popularity_ever(c, weights, err);
    struct popularity p;
    enum status st = count_rows(c, &p, err);
    if (st == ST_OK) fill_weights(&p, weights);
    arena_close(&p.arena);
    return st;
}

/* ---- trends ---- */

static double all_rows(const struct popularity *p)
{
    double rows = 0;
    for (size_t i = 0; i < p->n_items; i++) rows += p->counts[i];
    return rows;
}

/* Returns the smoothed ratio of an item's recent weight to the weight that its all-time share of the rows would
 * give. `total` is all_rows(). */
static double ratio_of(const struct popularity *p, size_t item, double total, double smoothing)
{
    double expected = p->counts[item] * (p->fading.sum / total);
    return (p->fading.weights[item] + smoothing) / (expected + smoothing);
}

/* Returns how much better the items of the newest rows are predicted with the items' trends than with their all-time
 * counts alone, as a gain in mean log-likelihood. Those rows are held out of p->fading. Rows of items that first
 * occur among them are ignored. */
static double gain_of(const struct popularity *p, double smoothing)
{
    double total = all_rows(p), forecast = 0, sum = 0, n_rows = 0;
    if (total <= 0) return 0;
    for (size_t i = 0; i < p->n_items; i++) forecast += p->counts[i] * ratio_of(p, i, total, smoothing);
    for (size_t i = 0; i < p->fading.n_left; i++) {
        const struct latest_entry *e = &p->latest.v[i];
        if (p->counts[e->place] <= 0) continue;
        sum += e->rows * fmath_log(ratio_of(p, e->place, total, smoothing));
        n_rows += e->rows;
    }
    return n_rows < FEWEST_JUDGES ? 0 : sum / n_rows - fmath_log(forecast / total);
}

static struct forecast judge_trends(struct popularity *p)
{
    const struct latest_rows *l = &p->latest;
    const size_t n_judges = entry_after(l, JUDGED_SHARE * p->n_rows);
    struct forecast best = {.half_life = p->fading.half_life};
    take_until(&p->fading, p->n_rows - rows_before(l, n_judges));
    rescale(&p->fading);
    assert(p->fading.n_left == n_judges);
    for (size_t i = 0; i < n_judges; i++) p->counts[l->v[i].place] -= l->v[i].rows;
    for (size_t i = 0; i < sizeof SMOOTHINGS / sizeof *SMOOTHINGS; i++) {
        double gain = gain_of(p, SMOOTHINGS[i]);
        if (gain > best.score) best = (struct forecast){gain, best.half_life, SMOOTHINGS[i]};
    }
    for (size_t i = 0; i < n_judges; i++) p->counts[l->v[i].place] += l->v[i].rows;
    return best;
}

/* Returns the length of the time span that the newest n_rows rows cover. */
static double time_of_rows(const struct latest_rows *l, double n_rows)
{
    size_t end = entry_after(l, n_rows);
    return l->v[0].time - l->v[end < l->n ? end : l->n - 1].time;
}

/* Whether the rows' times are real clock times, and not positions such as "a user's third event". Dates always are.
 * Small numbers are if they have many distinct values, and the rows at the latest ones are not sparse. The highest
 * positions are sparse, because only a few users have so many events. */
static bool is_clock(const struct catalogue *c)
{
    const struct latest_rows *l = catalogue_view_latest(c);
    size_t n_times = 1;
    double n_rows = 0;
    if (!l->n) return false;
    if (l->v[0].time >= VALUES_EARLIEST_TIME) return true;
    for (size_t i = 1; i < l->n; i++) n_times += l->v[i].time != l->v[i - 1].time;
    if (n_times < FEWEST_TICKS) return false;
    for (size_t i = 0; i < catalogue_size(c); i++) n_rows += (double)catalogue_count(c, i);
    const double newest = JUDGED_SHARE * rows_before(l, l->n);
    const double pace = newest / time_of_rows(l, newest);
    return pace * l->v[0].time >= SLOWEST_PACE * n_rows;
}

static double fill_trends(struct popularity *p, float *trends)
{
    const struct forecast best = weigh_by_best(p, judge_trends, 2 * SHORTEST_HALF_LIFE, p->n_rows);
    if (best.score <= LEAST_GAIN) return 0;
    const double total = all_rows(p);
    for (size_t i = 0; i < p->n_items; i++) trends[i] = (float)fmath_log(ratio_of(p, i, total, best.smoothing));
    return time_of_rows(&p->latest, best.half_life);
}

enum status popularity_trends(const struct catalogue *c, float *trends, double *half_life, struct error *err)
{
    *half_life = 0;
    memset(trends, 0, catalogue_size(c) * sizeof *trends);
    if (!is_clock(c)) return ST_OK;
    struct popularity p;
    enum status st = count_rows(c, &p, err);
    if (st == ST_OK) *half_life = fill_trends(&p, trends);
    arena_close(&p.arena);
    return st;
}
