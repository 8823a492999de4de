/* Decides when to move lanes between workers (choice.h). It models a step's time as that of the busiest worker, plus
 * a cost for each gradient that is sent; a worker sends one for each subtree of its lanes (split.h). That cost is
 * measured at each move. So on a slow network, a move that has not paid is undone. */
#include "worker/deal/choice.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/order.h"
#include "worker/deal/split.h"

enum { SHORTEST_WINDOW = 3, LONGEST_WINDOW = 48, MOST_PATIENCE = 64 };
static const double SAMPLE_S = 1;
static const double MIN_GAIN = 0.05,
                    CLEAR_GAIN =
                        0.25; /* share of a step that moving lanes must save: always, and after only 3 samples */
static const double STANDARD_ERRORS = 3;
static const double TIE = 0.01; /* if savings are this close, the assignment that sends fewer gradients wins */
/* The work that a host has however few lanes it gets, mainly that of its parameter server, as a share of the average
 * worker's work on lanes. It is a guess: if it is wrong, the next move of lanes corrects the result. */
static const double FIXED_WORK = 0.2;

struct sample {
    double steps, step_s;
    double *busy_s; /* [n_workers] the seconds that each worker is busy in a step */
};

struct deal_choice {
    size_t n_lanes, n_workers;
    struct sample samples[LONGEST_WINDOW]; /* timings under the present assignment of lanes, the newest first */
    size_t n_samples;
    bool is_warm;            /* a sample was taken since lanes last moved; that first one is slow, and unused */
    uint64_t patience, calm; /* the factor by which samples are lengthened; samples since it last changed */
    double move_s, subtree_s;
    double old_rest_s,
        added_subtrees; /* a step's overhead before lanes last moved; gradient messages that this added */
    /* Scratch. */
    double *lane_s, *doubt, *sorted; /* [n_workers] seconds per lane; a penalty on them for noise; the seconds sorted */
    size_t *most, *tried, *best;     /* [n_workers + 1] each worker's most lanes; the tried and the best assignment */
    struct arena arena;
};

enum status deal_choice_create(size_t n_lanes, size_t n_workers, struct deal_choice **out, struct error *err)
{
    assert(n_workers > 0 && n_lanes > n_workers);
    struct deal_choice *c = mem_alloc(sizeof *c);
    if (!c) return mem_error(err, "speeds of workers", sizeof *c);
    *c = (struct deal_choice){.n_lanes = n_lanes, .n_workers = n_workers, .patience = 1};
    for (size_t i = 0; i < LONGEST_WINDOW; i++) ARENA_ARRAY(&c->arena, c->samples[i].busy_s, n_workers);
    ARENA_ARRAY(&c->arena, c->lane_s, n_workers);
    ARENA_ARRAY(&c->arena, c->doubt, n_workers);
    ARENA_ARRAY(&c->arena, c->sorted, n_workers);
    ARENA_ARRAY(&c->arena, c->most, n_workers + 1);
    ARENA_ARRAY(&c->arena, c->tried, n_workers + 1);
    ARENA_ARRAY(&c->arena, c->best, n_workers + 1);
    enum status st = arena_status(&c->arena, "speeds of workers", err);
    if (st == ST_OK)
        *out = c;
    else
        deal_choice_destroy(c);
    return st;
}

void deal_choice_destroy(struct deal_choice *c)
{
    if (!c) return;
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- samples ---- */

void deal_choice_add(struct deal_choice *c, uint64_t steps, double seconds, const double *busy_s)
{
    static const double LEAST_S = 1e-6; /* the least time of a sample, since a coarse clock may give 0 */
    assert(steps > 0);
    const struct sample s = {(double)steps, fmax(seconds / (double)steps, LEAST_S),
                             c->samples[LONGEST_WINDOW - 1].busy_s};
    for (size_t w = 0; w < c->n_workers; w++) s.busy_s[w] = fmax(busy_s[w] / s.steps, LEAST_S);
    memmove(c->samples + 1, c->samples, (LONGEST_WINDOW - 1) * sizeof s);
    c->samples[0] = s;
    if (c->is_warm && c->n_samples < LONGEST_WINDOW) c->n_samples++;
    c->is_warm = true;
    if (++c->calm < LONGEST_WINDOW || c->patience == 1) return;
    c->patience /= 2;
    c->calm = 0;
}

void deal_choice_moved(struct deal_choice *c, double seconds)
{
    c->move_s = seconds;
}

static double busiest_s(const struct deal_choice *c, const struct sample *s)
{
    double most = 0;
    for (size_t w = 0; w < c->n_workers; w++) most = fmax(most, s->busy_s[w]);
    return most;
}

/* Returns a step's overhead in seconds: its time minus the computing time of the busiest worker, averaged over the
 * newest `window` samples. */
static double rest_s(const struct deal_choice *c, size_t window)
{
    double sum = 0;
    for (const struct sample *s = c->samples; s < c->samples + window; s++) sum += s->step_s - busiest_s(c, s);
    return fmax(sum / (double)window, 0);
}

/* ---- tables ---- */

static double work_of(const struct deal_choice *c, size_t lanes)
{
    return (double)lanes + FIXED_WORK * (double)c->n_lanes / (double)c->n_workers;
}

static double work_at(const struct deal_choice *c, const size_t *table, size_t worker)
{
    return work_of(c, table[worker + 1] - table[worker]);
}

static double added_subtrees(const struct deal_choice *c, const size_t *now, const size_t *next)
{
    return (double)deal_subtrees(c->n_workers, next) - (double)deal_subtrees(c->n_workers, now);
}

/* What another assignment of lanes would have saved in the newest timing samples, as shares of a step. */
struct gain {
    double mean, error, newest;
    double seconds; /* the length of the window of samples */
};

static struct gain gain_of(const struct deal_choice *c, size_t window, const size_t *now, const size_t *next)
{
    struct gain g = {0};
    double n = (double)window, squares = 0;
    double sending_s = c->subtree_s * added_subtrees(c, now, next);
    for (size_t i = window; i-- > 0;) {
        const struct sample *s = &c->samples[i];
        double was_s = busiest_s(c, s), then_s = 0;
        for (size_t w = 0; w < c->n_workers; w++) {
            double growth = work_at(c, next, w) / work_at(c, now, w);
            then_s = fmax(then_s, s->busy_s[w] * growth * (growth > 1 ? c->doubt[w] : 1));
        }
        g.newest = (was_s - then_s - sending_s) / fmax(s->step_s, was_s);
        g.mean += g.newest / n;
        squares += g.newest * g.newest / n;
        g.seconds += s->steps * s->step_s;
    }
    if (window > 1) g.error = sqrt(fmax(squares - g.mean * g.mean, 0) / (n - 1));
    return g;
}

/* Sets c->lane_s to each worker's seconds per lane, averaged over the newest `window` samples, and returns the
 * median. With many workers and few samples, some worker will seem fast by chance, and giving it more lanes would
 * slow the job down. So a time below the median is raised towards it, by a factor of at most 1 + 1 / window. */
static double measure_lanes(struct deal_choice *c, size_t window, const size_t *now)
{
    for (size_t w = 0; w < c->n_workers; w++) {
        double sum = 0;
        for (size_t i = 0; i < window; i++) sum += c->samples[i].busy_s[w];
        c->sorted[w] = c->lane_s[w] = sum / (double)window / work_at(c, now, w);
    }
    qsort(c->sorted, c->n_workers, sizeof *c->sorted, order_doubles);
    double median = c->sorted[(c->n_workers - 1) / 2];
    for (size_t w = 0; w < c->n_workers; w++) {
        c->doubt[w] = fmin(fmax(median / c->lane_s[w], 1), 1 + 1 / (double)window);
        c->lane_s[w] *= c->doubt[w];
    }
    return median;
}

/* c->most has the most lanes that each worker may get. This raises it by one for the worker that would finish
 * soonest with an extra lane. */
static void allow_lane(struct deal_choice *c)
{
    size_t first = 0;
    for (size_t w = 1; w < c->n_workers; w++)
        if (c->lane_s[w] * work_of(c, c->most[w] + 1) < c->lane_s[first] * work_of(c, c->most[first] + 1)) first = w;
    c->most[first]++;
}

/* Searches for the assignment of lanes to workers that saves the most time, given each worker's time per lane
 * (c->lane_s). If it saves at least `least`, it is stored in c->best, and its saving in *best.
 *
 * The search gradually raises the most lanes that each worker may get. Higher limits balance the load less evenly,
 * but allow assignments in which the workers send fewer gradients. */
static enum status try_tables(struct deal_choice *c, size_t window, const size_t *now, double least, struct gain *best,
                              struct error *err)
{
    size_t allowed = c->n_workers;
    for (size_t w = 0; w < c->n_workers; w++) c->most[w] = 1;
    for (size_t spare = 0; spare <= 2 * c->n_lanes; spare = spare ? 2 * spare : 1) {
        for (; allowed < c->n_lanes + spare; allowed++) allow_lane(c);
        TRY(deal_split(c->n_lanes, c->n_workers, c->most, c->tried, err));
        struct gain g = gain_of(c, window, now, c->tried);
        least = fmax(least, g.mean - TIE);
        double sending_s = c->subtree_s * (double)deal_subtrees(c->n_workers, c->tried);
        if (g.mean + sending_s / c->samples->step_s < least) break;
        if (g.mean < least) continue;
        *best = g;
        memcpy(c->best, c->tried, (c->n_workers + 1) * sizeof *c->best);
    }
    return ST_OK;
}

/* Finds the best assignment of lanes to workers. A much slower worker gets even fewer lanes than its speed suggests,
 * if that costs the others little. The parameter server on its host is slow too, and needs the processor time that
 * the worker leaves idle. */
static enum status find_best(struct deal_choice *c, size_t window, const size_t *now, struct gain *best,
                             struct error *err)
{
    static const double MUCH_SLOWER = 1.3, LITTLE_COST = 0.03;
    bool has_slow = false;
    double median = measure_lanes(c, window, now);
    TRY(try_tables(c, window, now, -INFINITY, best, err));
    for (size_t w = 0; w < c->n_workers; w++) {
        if (c->lane_s[w] < MUCH_SLOWER * median) continue;
        c->lane_s[w] *= MUCH_SLOWER;
        has_slow = true;
    }
    return has_slow ? try_tables(c, window, now, best->mean - LITTLE_COST, best, err) : ST_OK;
}

/* ---- the decision ---- */

static bool pays(const struct deal_choice *c, size_t window, const struct gain *g, uint64_t steps_left)
{
    double step_s = c->samples->step_s, cost_s = fmax(c->move_s, step_s);
    bool is_sure = g->mean - STANDARD_ERRORS * g->error > MIN_GAIN && g->newest > 0 &&
                   g->mean * (double)window > CLEAR_GAIN * SHORTEST_WINDOW && g->seconds >= SHORTEST_WINDOW * SAMPLE_S;
    return is_sure && g->mean * fmin(g->seconds, (double)steps_left * step_s) > cost_s;
}

static void move(struct deal_choice *c, size_t window, size_t *before, struct deal_verdict *out)
{
    double largest = 0;
    for (size_t w = 0; w < c->n_workers; w++) {
        double change = fabs(log(work_at(c, c->best, w) / work_at(c, before, w)));
        if (change > largest) out->worker = w;
        largest = fmax(largest, change);
    }
    c->old_rest_s = rest_s(c, window);
    c->added_subtrees = added_subtrees(c, before, c->best);
    memcpy(before, c->best, (c->n_workers + 1) * sizeof *before);
    c->n_samples = c->calm = 0;
    c->is_warm = false;
    if (c->patience < MOST_PATIENCE) c->patience *= 2;
}

/* Estimates the time that sending one more gradient adds to a step, from how the last move of lanes changed the
 * step's overhead (its time beyond computing). All sending is a part of that overhead, so the estimate is capped by
 * the overhead per gradient. */
static void price_subtrees(struct deal_choice *c, const size_t *now)
{
    if (c->n_samples < SHORTEST_WINDOW) return;
    double rest = rest_s(c, c->n_samples);
    if (c->added_subtrees != 0) c->subtree_s = fmax((rest - c->old_rest_s) / c->added_subtrees, 0);
    c->subtree_s = fmin(c->subtree_s, rest / (double)deal_subtrees(c->n_workers, now));
}

enum status deal_choice_decide(struct deal_choice *c, uint64_t steps_left, size_t *before, struct deal_verdict *out,
                               struct error *err)
{
    assert(c->is_warm && before[c->n_workers] == c->n_lanes);
    struct gain g = {0};
    *out = (struct deal_verdict){.n_samples = DEAL_MOST_SAMPLES};
    price_subtrees(c, before);
    for (size_t window = SHORTEST_WINDOW; window <= c->n_samples; window *= 2) {
        TRY(find_best(c, window, before, &g, err));
        if (!pays(c, window, &g, steps_left)) continue;
        out->gain = g.mean;
        move(c, window, before, out);
    }
    /* Sets the length of the next timing samples. Lanes move only if the time that they would have saved during the
     * kept samples exceeds the cost of moving them. So LONGEST_WINDOW samples must last long enough for the smallest
     * accepted saving, MIN_GAIN, to reach that cost. */
    double sample_s = fmax(SAMPLE_S, c->move_s / (MIN_GAIN * LONGEST_WINDOW));
    out->sample_steps = c->patience * (uint64_t)ceil(sample_s / c->samples->step_s);
    if (out->sample_steps > 1) out->n_samples /= 2;
    /* All workers must stop and wait for each decision on moving lanes. So the next decision comes sooner than usual
     * only if the newest timing sample already suggests that a move would save much time. */
    if (c->n_samples) {
        TRY(find_best(c, 1, before, &g, err));
        if (g.mean > CLEAR_GAIN) out->n_samples = SHORTEST_WINDOW - 1;
    }
    return ST_OK;
}
