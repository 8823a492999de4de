/* Ages are counted in rows, as in latest_rows.c. */
#include "data/prepared/retrieval/trends.h"

#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/fmath.h"

enum {
    SHORTEST_HALF_LIFE = 64, /* rows */
    FEWEST_JUDGES = 100,     /* rows that a forecast is judged by */
    FEWEST_TICKS = 4096      /* distinct times of a clock that gives no dates */
};

static const double EARLIEST_DATE = 1e8; /* seconds since 1970 */
static const double JUDGED_SHARE = 0.1;  /* of the latest rows */
static const double SLOWEST_PACE = 0.25; /* of the newest rows, as a share of the mean */
/* In nats for each row. A smaller gain would only add noise to the biases. */
static const double LEAST_GAIN = 0.005;
static const double SMOOTHINGS[] = {0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30};

/* What was known at some moment. */
struct past {
    const struct latest_rows *latest;
    size_t first; /* the newest entry that was known */
    size_t n_items;
    double *counts, total; /* [n_items] rows, and their sum */
    double *lately, share; /* [n_items] weights, and their sum as a share of the total */
};

struct fading {
    double half_life, smoothing;
};

/* The first entry after the newest so many rows. The entries of one time stay together. */
static size_t entry_after(const struct latest_rows *l, double n_rows)
{
    size_t i = 0;
    for (double taken = 0; i < l->n && taken < n_rows; i++) taken += l->v[i].rows;
    while (i > 0 && i < l->n && l->v[i].time == l->v[i - 1].time) i++;
    return i;
}

static double rows_before(const struct latest_rows *l, size_t end)
{
    double rows = 0;
    for (size_t i = 0; i < end; i++) rows += l->v[i].rows;
    return rows;
}

/* Leaves out the entries before `first`, which are the newest. */
static void go_back(struct past *p, const struct catalogue *c, size_t first)
{
    p->first = first;
    p->total = 0;
    for (size_t i = 0; i < p->n_items; i++) p->counts[i] = (double)catalogue_count(c, i);
    for (size_t i = 0; i < first; i++)
        p->counts[p->latest->v[i].place] -= p->latest->v[i].rows;
    for (size_t i = 0; i < p->n_items; i++) p->total += p->counts[i];
}

static void weigh(struct past *p, double half_life)
{
    const struct latest_entry *v = p->latest->v;
    double age = 0, weight = 1, sum = 0;
    memset(p->lately, 0, p->n_items * sizeof *p->lately);
    for (size_t i = p->first; i < p->latest->n; i++) {
        bool is_older = i > p->first && v[i].time < v[i - 1].time;
        if (is_older) weight = fmath_exp(-M_LN2 * age / half_life);
        p->lately[v[i].place] += weight * v[i].rows;
        sum += weight * v[i].rows;
        age += v[i].rows;
    }
    p->share = sum / p->total;
}

static double ratio_of(const struct past *p, size_t item, double smoothing)
{
    return (p->lately[item] + smoothing) / (p->counts[item] * p->share + smoothing);
}

/* By how much the trends raise the mean log-likelihood of the rows after the past. The items that
 * were new then have no forecast either way. */
static double gain_of(const struct past *p, double smoothing)
{
    double forecast = 0, sum = 0, n_rows = 0;
    for (size_t i = 0; i < p->n_items; i++)
        forecast += p->counts[i] * ratio_of(p, i, smoothing);
    for (const struct latest_entry *e = p->latest->v; e < p->latest->v + p->first; e++) {
        if (p->counts[e->place] <= 0) continue;
        sum += e->rows * fmath_log(ratio_of(p, e->place, smoothing));
        n_rows += e->rows;
    }
    return n_rows < FEWEST_JUDGES ? 0 : sum / n_rows - fmath_log(forecast / p->total);
}

/* The half-life is 0 if no trend is worth having. */
static struct fading best_fading(struct past *p, const struct catalogue *c)
{
    const double n_rows = rows_before(p->latest, p->latest->n);
    struct fading best = {0};
    double best_gain = LEAST_GAIN;
    go_back(p, c, entry_after(p->latest, JUDGED_SHARE * n_rows));
    if (p->first == p->latest->n) return best;
    for (uint64_t half_life = SHORTEST_HALF_LIFE; (double)half_life <= n_rows;
         half_life *= 2) {
        weigh(p, (double)half_life);
        for (size_t i = 0; i < sizeof SMOOTHINGS / sizeof *SMOOTHINGS; i++) {
            double gain = gain_of(p, SMOOTHINGS[i]);
            if (gain <= best_gain) continue;
            best_gain = gain;
            best = (struct fading){(double)half_life, SMOOTHINGS[i]};
        }
    }
    return best;
}

/* The time in which the newest so many rows came. */
static double time_of_rows(const struct latest_rows *l, double n_rows)
{
    size_t end = entry_after(l, n_rows);
    return l->v[0].time - l->v[end < l->n ? end : l->n - 1].time;
}

/* A position, such as a user's third event, mostly has few values. If a few users have very many
 * events, its last values come at a pace that would never have given all the rows. */
static bool is_clock(const struct latest_rows *l, const struct catalogue *c)
{
    size_t n_times = 1;
    double all_rows = 0;
    if (!l->n) return false;
    if (l->v[0].time >= EARLIEST_DATE) return true;
    for (size_t i = 1; i < l->n; i++) n_times += l->v[i].time != l->v[i - 1].time;
    if (n_times < FEWEST_TICKS) return false;
    for (size_t i = 0; i < catalogue_size(c); i++)
        all_rows += (double)catalogue_count(c, i);
    const double newest = JUDGED_SHARE * rows_before(l, l->n);
    const double pace = newest / time_of_rows(l, newest);
    return pace * l->v[0].time >= SLOWEST_PACE * all_rows;
}

static double fill(struct past *p, const struct catalogue *c, float *trends)
{
    const struct fading best = best_fading(p, c);
    if (best.half_life == 0) return 0;
    go_back(p, c, 0);
    weigh(p, best.half_life);
    for (size_t i = 0; i < p->n_items; i++)
        trends[i] = (float)fmath_log(ratio_of(p, i, best.smoothing));
    return time_of_rows(p->latest, best.half_life);
}

enum status trends_find(struct catalogue *rows, float *trends, double *half_life,
                        struct error *err)
{
    struct past p = {.latest = catalogue_latest(rows), .n_items = catalogue_size(rows)};
    struct arena arena = {0};
    *half_life = 0;
    memset(trends, 0, p.n_items * sizeof *trends);
    if (!is_clock(p.latest, rows)) return ST_OK;
    ARENA_ARRAY(&arena, p.counts, p.n_items);
    ARENA_ARRAY(&arena, p.lately, p.n_items);
    enum status st = arena_status(&arena, "the trends of the items", err);
    if (st == ST_OK) *half_life = fill(&p, rows, trends);
    arena_close(&arena);
    return st;
}
