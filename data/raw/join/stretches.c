/* Silences are measured against the mean distance between a log's times. */
#include "data/raw/join/stretches.h"

#include <math.h>
#include <stdlib.h>

enum {
    LEAST_SILENCE_S = 3600,
    DAY_S = 24 * 3600,
    EVENTS_MISSED = 20, /* by chance, once in 500 million silences */
    EVENTS_AT_EDGE =
        8, /* the log may have been there for so long before its first event, or after its last */
    SLACK_S = 60,
    FEW = 8,
    SMALL = 20 /* a stretch is small below this part of the largest */
};

static double long_silence(const struct time_list *times)
{
    double seconds = 0;
    for (size_t i = 1; i < times->n; i++)
        seconds += fmin(times->v[i] - times->v[i - 1], LEAST_SILENCE_S);
    return fmax(LEAST_SILENCE_S, EVENTS_MISSED * seconds / fmax((double)times->n - 1, 1));
}

/* The end of a stretch. Its last few times are ignored if they lie far after the others, since they
 * come from clocks that are ahead. A stretch with few times is taken as it is. */
static double reached_by(const double *sorted, size_t n)
{
    size_t n_doubted = n < FEW ? 0 : 1 + n / SMALL;
    return fmax(sorted[n - 1 - n_doubted], times_span(sorted, n, SLACK_S).last);
}

struct time_stretches stretches_find(struct time_list *times,
                                     struct time_list *heartbeats, struct arena *arena)
{
    const double *t = times->v;
    size_t n = times->n > 0, beat = 0, n_beats = heartbeats ? heartbeats->n : 0;
    times_sort(times->v, times->n);
    if (n_beats) times_sort(heartbeats->v, n_beats);
    double silence = long_silence(times);
    for (size_t i = 1; i < times->n; i++) n += t[i] - t[i - 1] > silence;
    struct time_stretches s = {arena_take(arena, n + 1, sizeof *s.v), 0};
    for (size_t first = 0, end; s.v && first < times->n; first = end) {
        for (end = first + 1; end < times->n && t[end] - t[end - 1] <= silence;) end++;
        struct time_stretch *x = &s.v[s.n++];
        *x = (struct time_stretch){
            .first = t[first], .last = t[end - 1], .n = end - first};
        x->reached = reached_by(t + first, end - first);
        for (; beat < n_beats && heartbeats->v[beat] <= x->last; beat++) {
            x->heartbeat |= heartbeats->v[beat] == x->first;
            x->reached = fmax(x->reached, heartbeats->v[beat]);
        }
    }
    return s;
}

void stretches_drop_strays(struct time_stretches *s)
{
    uint64_t largest = 0;
    double next_large = INFINITY;
    size_t kept = s->n;
    for (size_t i = 0; i < s->n; i++)
        if (s->v[i].n > largest) largest = s->v[i].n;
    for (size_t i = s->n; i-- > 0;) {
        struct time_stretch x = s->v[i];
        if (x.heartbeat || x.n * SMALL >= largest)
            next_large = x.first;
        else
            x.reached = NAN;
        if (next_large - x.last <= DAY_S) s->v[--kept] = x;
    }
    if (kept) *s = (struct time_stretches){s->v + kept, s->n - kept};
}

bool stretches_overlap(struct time_stretches s, struct time_span period)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.v[i].first <= period.last && s.v[i].last >= period.first) return true;
    return false;
}

/* ---- gaps ---- */

static int compare_firsts(const void *a, const void *b)
{
    const struct time_stretch *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

/* The mean distance between times. Long silences are usual only in a sparse log, and even there none
 * counts as more than a day, because wrong times lie years away. */
static double mean_distance(struct time_stretches sorted)
{
    double seconds = 0, silent = 0, end = -INFINITY;
    uint64_t n = 0;
    for (const struct time_stretch *x = sorted.v; x < sorted.v + sorted.n; x++) {
        if (n && x->first > end) silent += fmin(x->first - end, DAY_S);
        if (x->n) seconds += fmax(x->last - fmax(x->first, end), 0);
        end = fmax(end, x->last);
        n += x->n;
    }
    if (n < FEW * sorted.n) seconds += silent;
    return n > 1 ? seconds / (double)(n - 1) : (double)LEAST_SILENCE_S / EVENTS_AT_EDGE;
}

struct time_spans stretches_gaps(struct time_stretches s, struct arena *arena)
{
    struct time_spans gaps = {arena_take(arena, s.n + 1, sizeof *gaps.v), 0};
    double end = -INFINITY;
    if (!gaps.v) return gaps;
    if (s.n) qsort(s.v, s.n, sizeof *s.v, compare_firsts);
    double mean = mean_distance(s), edge = EVENTS_AT_EDGE * mean;
    for (size_t i = 0; i < s.n; end = fmax(end, s.v[i++].last)) {
        bool is_vouched_for = i > 0 && s.v[i].heartbeat;
        if (!is_vouched_for &&
            s.v[i].first - end > fmax(LEAST_SILENCE_S, EVENTS_MISSED * mean))
            gaps.v[gaps.n++] = (struct time_span){end, s.v[i].first - (i ? 0 : edge)};
    }
    gaps.v[gaps.n++] = (struct time_span){end + edge, INFINITY};
    return gaps;
}
