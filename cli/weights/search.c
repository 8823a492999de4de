#include "cli/weights/search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/threads.h"
#include "common/math/fmath.h"

enum {
    ROUNDS = 10,                 /* rounds of trials spread over all ranges; as many more search near the best */
    LEAST_GROUPS = GROUPS_FOLDS, /* the fewest groups of rows, such as requests, for the goal and each constraint */
    ALL_FOLDS = GROUPS_FOLDS,
    DIGITS = 3 /* tried weights are rounded to so many significant digits, or more in a narrow range */
};
/* The second half of the search tries points near the best trial so far. Its first round reaches FIRST_REACH of each
 * parameter's range from that trial, and each later round multiplies the distance by REACH_DECAY. */
static const double FIRST_REACH = 0.3, REACH_DECAY = 0.7;
/* The first half of the trials lie up to this far from the middle of each weight's range, as a fraction of the
 * range. It exceeds 0.5 so that some trials fall outside, and are clamped to the range's exact ends. */
static const double SPREAD_REACH = 0.55;
static const double PROGRESS_S = 5;

struct searching {
    struct search *search;
    struct groups *groups;
    struct threads *threads;
    struct groups_work **work; /* [threads] */
    size_t n_params;
    double *steps;  /* [n_params] the increments of the sequence of trial points */
    double *points; /* [trials, n_params] where each trial lies in its ranges, from 0 to 1 */
    size_t n_spread;
    size_t n_measured;
    double said_s;
};

const double *search_params(const struct search *s, size_t trial)
{
    return s->params + trial * s->goal->ranking->n_params;
}

/* ---- choosing ---- */

static const struct fold_sums *sums_of(const struct search *s, size_t trial, size_t measure)
{
    return &s->sums[trial * s->goal->n_tried + measure];
}

static struct change change_without(const struct search *s, size_t trial, size_t measure, size_t fold)
{
    struct change_sums sums = groups_join_folds(sums_of(s, trial, measure), fold);
    return change_of(&sums);
}

struct change search_change(const struct search *s, size_t trial, size_t measure)
{
    return change_without(s, trial, measure, ALL_FOLDS);
}

double search_slack(const struct search *s, size_t measure, struct change c, double margin)
{
    return s->goal->measures[measure].sign * (c.mean - s->bounds[measure]) - margin * c.error;
}

struct merit {
    double shortfall; /* how far all constraints together are missed */
    double gain;
};

static struct merit merit_without(const struct search *s, size_t trial, size_t fold)
{
    const struct goal *g = s->goal;
    struct merit merit = {.gain = search_slack(s, 0, change_without(s, trial, 0, fold), g->margin)};
    for (size_t m = 1; m <= g->n_constraints; m++)
        merit.shortfall -= fmin(search_slack(s, m, change_without(s, trial, m, fold), g->margin), 0);
    return merit;
}

bool search_is_feasible(const struct search *s, size_t trial)
{
    return merit_without(s, trial, ALL_FOLDS).shortfall == 0;
}

/* Returns the best of the first n trials, judged without the groups of one fold. The first of equal ones wins. */
static size_t choose(const struct search *s, size_t n, size_t fold)
{
    size_t chosen = 0;
    struct merit best = merit_without(s, 0, fold);
    for (size_t trial = 1; trial < n; trial++) {
        struct merit m = merit_without(s, trial, fold);
        if (m.shortfall == best.shortfall ? m.gain > best.gain : m.shortfall < best.shortfall) {
            best = m;
            chosen = trial;
        }
    }
    return chosen;
}

/* Estimates the gain of the search on unseen data. For each fold, it picks the best trial on the other folds, and
 * measures that trial on this one. Only the first n_spread trials, which are spread evenly, can be picked: the later
 * ones were placed near the best trial on all folds, and so would leak. */
static struct change cross_validate(const struct search *s, size_t n_spread)
{
    struct change_sums unseen = {0};
    for (size_t fold = 0; fold < GROUPS_FOLDS; fold++)
        change_join(&unseen, &sums_of(s, choose(s, n_spread, fold), 0)->of[fold]);
    return change_of(&unseen);
}

/* ---- placing trials ---- */

/* Computes w->steps, the increments of a low-discrepancy sequence: its n-th point is n * steps, modulo 1, and any
 * number of points cover the search space evenly. With d weights to search, the increments are the negative powers
 * of the root of x^(d + 1) = x + 1. */
static void make_steps(struct searching *w)
{
    enum { ITERATIONS = 40 };
    const struct param_range *ranges = w->search->goal->ranges;
    double root = 2, d = 0, step = 1;
    for (size_t p = 0; p < w->n_params; p++) d += ranges[p].low < ranges[p].high;
    for (int i = 0; i < ITERATIONS; i++) root = fmath_exp(fmath_log(1 + root) / (d + 1));
    for (size_t p = 0; p < w->n_params; p++) {
        if (ranges[p].low < ranges[p].high) step /= root;
        w->steps[p] = step;
    }
}

/* Maps a coordinate from 0 to 1 to a weight in the range `r`. If the range begins or ends at 0, the mapping is
 * quadratic, so that small weights are tried more densely. That is because a weight's effect depends on its order of
 * magnitude. */
static double exact_value_at(const struct param_range *r, double point)
{
    if (r->log) return r->low * fmath_exp(point * fmath_log(r->high / r->low));
    if (r->low == 0) return r->high * point * point;
    if (r->high == 0) return r->low * (1 - point) * (1 - point);
    return r->low + point * (r->high - r->low);
}

static double point_at(const struct param_range *r, double value)
{
    if (r->low == r->high) return 0;
    if (r->log) return fmath_log(value / r->low) / fmath_log(r->high / r->low);
    if (r->low == 0) return sqrt(value / r->high);
    if (r->high == 0) return 1 - sqrt(value / r->low);
    return (value - r->low) / (r->high - r->low);
}

/* Like exact_value_at(), but rounded before the value is tried, so that the printed ones are short and exact. */
static double value_at(const struct param_range *r, double point)
{
    enum { MOST_DIGITS = 15 };
    if (point <= 0 || r->low == r->high) return r->low;
    if (point >= 1) return r->high;
    double value = exact_value_at(r, point), width = r->high - r->low;
    int digits = DIGITS;
    for (; width < fabs(value) && digits < MOST_DIGITS; digits++) width *= 10;
    char text[32];
    snprintf(text, sizeof text, "%.*g", digits, value);
    return fmin(fmax(strtod(text, NULL), r->low), r->high);
}

/* Adds the first trial, with the configured weights as far as the ranges allow. It wins a tie, so that they stay
 * unless others are better. */
static void add_configured(struct searching *w)
{
    struct search *s = w->search;
    for (size_t p = 0; p < w->n_params; p++) {
        const struct param_range *r = &s->goal->ranges[p];
        s->params[p] = fmin(fmax(s->goal->settings->ranking.value[p], r->low), r->high);
        w->points[p] = point_at(r, s->params[p]);
    }
    s->n_trials = 1;
}

/* Adds trials until there are `end`. Their points are spread evenly within `reach` of `centre` in each parameter, on
 * a scale from 0 to 1. A NULL centre is the middle of the ranges. */
static void add_trials(struct searching *w, size_t end, const double *centre, double reach)
{
    struct search *s = w->search;
    for (; s->n_trials < end; s->n_trials++)
        for (size_t p = 0; p < w->n_params; p++) {
            size_t at = s->n_trials * w->n_params + p;
            double turn = 0.5 + (double)s->n_trials * w->steps[p];
            double point = (centre ? centre[p] : 0.5) + reach * (2 * (turn - floor(turn)) - 1);
            w->points[at] = fmin(fmax(point, 0), 1);
            s->params[at] = value_at(&s->goal->ranges[p], w->points[at]);
        }
}

/* ---- trying ---- */

static void measure_phase(void *arg, size_t thread)
{
    struct searching *w = arg;
    struct search *s = w->search;
    for (size_t t = w->n_measured + thread; t < s->n_trials; t += threads_size(w->threads))
        groups_measure(w->work[thread], search_params(s, t), s->sums + t * s->goal->n_tried);
}

static void measure_new_trials(struct searching *w, size_t n_all)
{
    threads_run(w->threads, "trials", measure_phase, w);
    w->n_measured = w->search->n_trials;
    if (clock_seconds() - w->said_s < PROGRESS_S) return;
    w->said_s = clock_seconds();
    log_line(LOG_INFO, "weights", "%zu of %zu trials", w->n_measured, n_all);
}

static void try_all(struct searching *w, size_t n_all)
{
    struct search *s = w->search;
    double reach = FIRST_REACH;
    w->n_spread = (n_all + 1) / 2;
    w->said_s = clock_seconds();
    make_steps(w);
    add_configured(w);
    for (size_t round = 1; round <= ROUNDS; round++) {
        add_trials(w, w->n_spread * round / ROUNDS, NULL, SPREAD_REACH);
        measure_new_trials(w, n_all);
    }
    for (size_t round = 1; round <= ROUNDS; round++) {
        const double *centre = w->points + choose(s, s->n_trials, ALL_FOLDS) * w->n_params;
        add_trials(w, w->n_spread + (n_all - w->n_spread) * round / ROUNDS, centre, reach);
        measure_new_trials(w, n_all);
        reach *= REACH_DECAY;
    }
}

static size_t count_trials(const struct goal *g)
{
    for (size_t p = 0; p < g->ranking->n_params; p++)
        if (g->ranges[p].low < g->ranges[p].high) return g->trials;
    return 1;
}

static enum status set_bounds(struct searching *w, struct error *err)
{
    const struct goal *g = w->search->goal;
    for (size_t i = 0; i <= g->n_constraints; i++) {
        const struct measure *m = &g->measures[i];
        size_t n = groups_count(w->groups, i);
        if (n < LEAST_GROUPS) {
            error_set(err, ST_DATA,
                      "data.valid: %s needs at least %d groups whose labels differ, and "
                      "there are %zu",
                      m->name, LEAST_GROUPS, n);
            return error_hint(err, ST_DATA,
                              "use more validation rows, and check that data.group names "
                              "the user or the request");
        }
        w->search->bounds[i] = m->bound * (m->relative ? groups_baseline(w->groups, i) : 1);
    }
    return ST_OK;
}

static enum status open_searching(struct searching *w, const struct stored_scores *valid, size_t n_threads,
                                  struct error *err)
{
    struct search *s = w->search;
    size_t n_all = count_trials(s->goal);
    ARENA_ARRAY(&s->arena, s->params, n_all * w->n_params);
    ARENA_ARRAY(&s->arena, s->sums, n_all * s->goal->n_tried);
    ARENA_ARRAY(&s->arena, s->bounds, s->goal->n_tried);
    ARENA_ARRAY(&s->arena, w->points, n_all * w->n_params);
    ARENA_ARRAY(&s->arena, w->steps, w->n_params);
    ARENA_ARRAY(&s->arena, w->work, n_threads);
    TRY(arena_status(&s->arena, "trials", err));
    TRY(groups_open(s->goal, s->goal->n_tried, valid, &w->groups, err));
    TRY(set_bounds(w, err));
    for (size_t i = 0; i < n_threads; i++) TRY(groups_work_create(w->groups, &w->work[i], err));
    return threads_create_up_to(n_threads, &w->threads, err);
}

static enum status find_weights(struct search *s, const struct stored_scores *valid, size_t n_threads,
                                struct error *err)
{
    struct searching w = {.search = s, .n_params = s->goal->ranking->n_params};
    enum status st = open_searching(&w, valid, n_threads, err);
    if (st == ST_OK) {
        try_all(&w, count_trials(s->goal));
        s->chosen = choose(s, s->n_trials, ALL_FOLDS);
        s->feasible = search_is_feasible(s, s->chosen);
        s->cross_validated = cross_validate(s, w.n_spread);
    }
    threads_destroy(w.threads);
    for (size_t i = 0; w.work && i < n_threads; i++) groups_work_destroy(w.work[i]);
    groups_close(w.groups);
    return st;
}

/* ---- the chosen weights, on all measures ---- */

static enum status measure_chosen(struct search *s, const struct stored_scores *rows, struct outcome **out,
                                  struct error *err)
{
    size_t n = s->goal->n_measures;
    struct groups *groups;
    struct groups_work *work = NULL;
    struct fold_sums *folds;
    ARENA_ARRAY(&s->arena, folds, n);
    ARENA_ARRAY(&s->arena, *out, n);
    TRY(arena_status(&s->arena, "metrics", err));
    TRY(groups_open(s->goal, n, rows, &groups, err));
    enum status st = groups_work_create(groups, &work, err);
    if (st == ST_OK) groups_measure(work, search_params(s, s->chosen), folds);
    for (size_t m = 0; st == ST_OK && m < n; m++) {
        struct change_sums sums = groups_join_folds(&folds[m], ALL_FOLDS);
        (*out)[m] = (struct outcome){groups_baseline(groups, m), change_of(&sums), groups_count(groups, m)};
    }
    groups_work_destroy(work);
    groups_close(groups);
    return st;
}

enum status search_run(const struct goal *goal, const struct stored_scores *valid, const struct stored_scores *eval,
                       size_t n_threads, struct search *out, struct error *err)
{
    *out = (struct search){.goal = goal};
    TRY(find_weights(out, valid, n_threads, err));
    TRY(measure_chosen(out, valid, &out->valid, err));
    return eval ? measure_chosen(out, eval, &out->eval, err) : ST_OK;
}

void search_close(struct search *s)
{
    arena_close(&s->arena);
}
