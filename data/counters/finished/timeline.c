/* Counts a log's events in periods of ten minutes (timeline.h). The counts are exact, so no result depends on how
 * the rows were divided among processes. */
#include "data/counters/finished/timeline.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/smaller.h"

enum {
    PERIOD_S = SNAPSHOT_PERIOD_S,
    FAR_AHEAD_S = 86400,
    LEAST_PENDING = 1 << 16, /* so many individually stored events hardly slow a later run down */
    REPEATED_ONE_IN = 8,
    FEW_ONE_IN = 100 /* up to 1 in so many events count as outliers in time; more are a real part of the log */
};

/* The numbers of events in one period of ten minutes: those read now, and those that earlier runs have stored. The
 * former may be repeats of the latter, so the period's total is taken as the larger of the two, not their sum. */
struct timeline_period {
    double begin;
    uint64_t n_read, n_earlier, n_unknown;
};

void counter_timeline_close(struct counter_timeline *t)
{
    key_set_close(&t->keys);
    mem_free(t->periods);
    *t = (struct counter_timeline){0};
}

static void add_period(struct counter_timeline *t, struct timeline_period p)
{
    uint64_t key;
    size_t n = t->keys.n;
    p.begin = floor(p.begin / PERIOD_S) * PERIOD_S;
    memcpy(&key, &p.begin, sizeof key);
    bool has_room = ARRAY_NEED(t->periods, t->capacity, n + 1, "counters", NULL) == ST_OK;
    uint32_t i = has_room ? key_set_add(&t->keys, key) : SET_NONE;
    t->failed |= i == SET_NONE;
    if (i == SET_NONE) return;
    if (i == n) t->periods[i] = (struct timeline_period){.begin = p.begin};
    t->periods[i].n_read += p.n_read;
    t->periods[i].n_earlier += p.n_earlier;
    t->periods[i].n_unknown += p.n_unknown;
}

void counter_timeline_add(struct counter_timeline *t, double time, uint64_t n_events)
{
    add_period(t, (struct timeline_period){.begin = time, .n_read = n_events});
}

void counter_timeline_add_unknown(struct counter_timeline *t, double time, uint64_t n)
{
    add_period(t, (struct timeline_period){.begin = time, .n_unknown = n});
}

void counter_timeline_merge(struct counter_timeline *to, const struct counter_timeline *from)
{
    to->failed |= from->failed;
    for (size_t i = 0; i < from->keys.n; i++) add_period(to, from->periods[i]);
}

static int latest_first(const void *a, const void *b)
{
    const struct timeline_period *x = a, *y = b;
    return (x->begin < y->begin) - (x->begin > y->begin);
}

void counter_timeline_add_pending(struct counter_timeline *t, const struct counter_plan *plan)
{
    for (size_t i = 0; i < plan->n; i++) {
        const struct counter_snapshot *s = counter_plan_newest(plan, i);
        for (size_t k = 0; k < s->n_periods; k++)
            add_period(t, (struct timeline_period){.begin = s->periods[k].begin, .n_earlier = s->periods[k].n_pending});
    }
}

static uint64_t events_in(const struct timeline_period *p)
{
    return p->n_read > p->n_earlier ? p->n_read : p->n_earlier;
}

/* Returns the time after which events are stored individually, so that the next run can recognise rows that it reads
 * again. Each such event slows the next run down. That run probably reads about as far back as this one, so besides
 * the limit `most`, little more than this run's own events is kept. This sorts t->periods, which then no longer
 * match t->keys. */
static double find_horizon(struct counter_timeline *t, uint64_t most)
{
    uint64_t n = 0, n_read = 0;
    if (t->keys.n) qsort(t->periods, t->keys.n, sizeof *t->periods, latest_first);
    for (size_t i = 0; i < t->keys.n; i++) n_read += t->periods[i].n_read;
    for (uint64_t i = 0, n_older = n_read; i < t->keys.n; i++) {
        const struct timeline_period *p = &t->periods[i];
        n += events_in(p);
        bool is_before_run = n_older <= n_read / FEW_ONE_IN;
        if (n > most || (is_before_run && n > n_read + n_read / 4 && n > LEAST_PENDING)) return p->begin + PERIOD_S;
        n_older -= p->n_read;
    }
    return -(double)INFINITY;
}

double counter_timeline_usual_end(struct counter_timeline *t)
{
    if (t->failed || !t->keys.n) return NAN;
    qsort(t->periods, t->keys.n, sizeof *t->periods, latest_first);
    const struct timeline_period *p = t->periods;
    uint64_t total = 0, n_earlier = 0;
    for (size_t i = 0; i < t->keys.n; i++) total += events_in(&p[i]);
    /* A few last events are taken to have wrong clocks if they follow a gap of more than `far` seconds. Some logs
     * have regular gaps, as at weekends, so `far` grows to twice the longest gap within the bulk of the log. Gaps
     * among the first few events are ignored, because their times may be wrong too. */
    double far = FAR_AHEAD_S;
    for (size_t i = t->keys.n - 1; i > 0; i--) {
        double pause = p[i - 1].begin - p[i].begin;
        n_earlier += events_in(&p[i]);
        if (n_earlier <= total / FEW_ONE_IN) continue;
        if (total - n_earlier > total / FEW_ONE_IN)
            far = fmax(far, 2 * pause);
        else if (pause > far)
            return p[i].begin + PERIOD_S;
    }
    return NAN;
}

/* Fills an empty timeline with the events of all processes. Collective. */
static enum status gather_read(const struct counter_timeline *t, const struct team *team, struct counter_timeline *all,
                               struct error *err)
{
    struct buffer periods = {.failed = t->failed};
    if (t->keys.n) buffer_add(&periods, t->periods, t->keys.n * sizeof *t->periods);
    enum status st = team_concatenate(team, &periods, err);
    const struct timeline_period *v = (const void *)periods.text;
    for (size_t i = 0; st == ST_OK && i < periods.n / sizeof *v; i++) add_period(all, v[i]);
    buffer_close(&periods);
    return st;
}

enum status counter_timeline_unite(struct counter_timeline *t, const struct team *team, struct error *err)
{
    struct counter_timeline all = {0};
    const enum status st = gather_read(t, team, &all, err);
    counter_timeline_close(t);
    *t = all;
    return st;
}

/* Fills an empty timeline with the events of all processes, and the pending ones of the stored states. Collective. */
static enum status gather(const struct counter_timeline *t, const struct counter_plan *plan, const struct team *team,
                          struct counter_timeline *all, struct error *err)
{
    TRY(gather_read(t, team, all, err));
    counter_timeline_add_pending(all, plan);
    return team_agree(team, all->failed ? mem_error(err, "counters", all->keys.n) : ST_OK, err);
}

enum status counter_timeline_horizon(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, uint64_t most, double *out, struct error *err)
{
    struct counter_timeline all = {0};
    enum status st = gather(t, plan, team, &all, err);
    if (st == ST_OK) *out = find_horizon(&all, most);
    counter_timeline_close(&all);
    return st;
}

/* Returns the time from which this run's rows fully repeat what earlier runs have counted. It is the start of the
 * first series of ten-minute periods in which the events read now exceed a third of the stored ones, by `least`
 * events in total. Rows before that time are not repeats but late additions, such as conversions for an older day.
 * This sorts t->periods. */
static double first_full_stretch(struct counter_timeline *t, double least)
{
    double begin = -(double)INFINITY, gain = 0;
    qsort(t->periods, t->keys.n, sizeof *t->periods, latest_first);
    for (size_t i = t->keys.n; i > 0; i--) {
        const struct timeline_period *p = &t->periods[i - 1];
        if (!p->n_earlier) continue;
        if (gain <= 0) begin = p->begin;
        gain = fmax(gain, 0) + (double)smaller(p->n_read, p->n_earlier) - (double)p->n_earlier / 3;
        if (gain > least) return begin;
    }
    return -(double)INFINITY;
}

/* Detects whether this run's rows largely repeat a period that an earlier run has counted. There are two conditions.
 * Some ten-minute periods must get most of their stored events again, which late conversions do not. And those
 * events must be a fair share of all that are read now, which an overlap of a few hours between two days is not.
 * Rows older than the first individually stored event are ignored, since nothing is stored to compare them with. */
static struct redelivery find_redelivery(struct counter_timeline *t)
{
    double first = INFINITY;
    uint64_t n_read = 0, n_again = 0;
    for (size_t i = 0; i < t->keys.n; i++)
        if (t->periods[i].n_earlier) first = fmin(first, t->periods[i].begin);
    for (size_t i = 0; i < t->keys.n; i++) {
        struct timeline_period *p = &t->periods[i];
        /* A row that is read again without its labels gives no event now. It is counted here as the event that it
         * gave in the earlier run, so that the repeat is still noticed. */
        if (p->n_read < p->n_earlier) p->n_read = smaller(p->n_read + p->n_unknown, p->n_earlier);
        if (p->begin >= first) n_read += p->n_read;
        if (3 * p->n_read >= 2 * p->n_earlier) n_again += smaller(p->n_read, p->n_earlier);
    }
    if (n_again <= n_read / REPEATED_ONE_IN) return (struct redelivery){0};
    return (struct redelivery){true, first_full_stretch(t, (double)n_again / FEW_ONE_IN)};
}

enum status counter_timeline_repeats(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, struct redelivery *out, struct error *err)
{
    struct counter_timeline all = {0};
    enum status st = gather(t, plan, team, &all, err);
    *out = st == ST_OK ? find_redelivery(&all) : (struct redelivery){0};
    counter_timeline_close(&all);
    return st;
}
