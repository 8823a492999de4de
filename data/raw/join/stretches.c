/* Finds the silences of a log, which are measured against the mean distance between its times. */
#include "data/raw/join/stretches.h"

#include <math.h>
#include <stdlib.h>

enum {
    LEAST_SILENCE_S = 3600,
    DAY_S = 24 * 3600,
    WEEK_S = 7 * DAY_S,
    EVENTS_MISSED = 20, /* a silence is long if so many events were due in it; by chance, once in 500 million */
    EVENTS_AT_EDGE = 8, /* the log is assumed to run for 8 mean gaps between events beyond both of its ends */
    SLACK_S = 60,
    FEW = 8,
    SMALL = 20 /* "few" means under 1 / SMALL: of a period's events, or of the largest period's */
};

static double long_silence(const struct time_list *times)
{
    double seconds = 0;
    for (size_t i = 1; i < times->n; i++) seconds += fmin(times->v[i] - times->v[i - 1], LEAST_SILENCE_S);
    return fmax(LEAST_SILENCE_S, EVENTS_MISSED * seconds / fmax((double)times->n - 1, 1));
}

/* Returns the time up to which a period of events shows the log to have been written, given the n sorted times of
 * those events. The last few times are ignored if they lie far after the others, since they probably come from
 * clocks that are ahead. With fewer than FEW events, the last time is taken as it is. */
static double reached_by(const double *sorted, size_t n)
{
    size_t n_doubted = n < FEW ? 0 : 1 + n / SMALL;
    return fmax(sorted[n - 1 - n_doubted], times_span(sorted, n, SLACK_S).last);
}

struct time_stretches stretches_find(struct time_list *times, struct time_list *heartbeats, struct arena *arena)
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
        *x = (struct time_stretch){.first = t[first], .last = t[end - 1], .n = end - first};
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

/* ---- silences ---- */

static int compare_firsts(const void *a, const void *b)
{
    const struct time_stretch *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

/* Returns the mean gap between a log's events, in seconds. The silences between its covered periods count only in a
 * sparse log, where they are usual. Even there each counts as at most a day, since one wrong timestamp may lie years
 * away. */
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

/* The periods without events between those that an event log covers. */
struct silences {
    struct time_spans spans; /* the silences in order, without the times at which heartbeat rows show the log running */
    struct time_span log;
    double chance_length; /* a silence of up to this length may be chance */
    double common_length; /* the seconds that gaps without events often last; 0 if such gaps are rare */
};

static double length_of(struct time_span x)
{
    return x.last - x.first;
}

/* Returns the length of the log's commonly long silences: the greatest that is reached at least three times, and at
 * least once in two weeks on average. It is 0 if there are fewer silences. */
static double common_length(const struct silences *all, struct arena *arena)
{
    const size_t n = all->spans.n;
    double *lengths = arena_take(arena, n + 1, sizeof *lengths);
    double seconds = length_of(all->log);
    if (!lengths) return 0;
    for (size_t i = 0; i < n; i++) {
        lengths[i] = length_of(all->spans.v[i]);
        /* A gap counts as at most a week of the log's length, `seconds`, since one wrong time may lie years away. */
        seconds -= fmax(lengths[i] - WEEK_S, 0);
    }
    times_sort(lengths, n);
    const double times = fmax(3, floor(seconds / (2 * WEEK_S)));
    return (double)n < times ? 0 : lengths[n - (size_t)times];
}

static struct silences find_silences(struct time_stretches sorted, struct arena *arena)
{
    struct silences all = {.spans.v = arena_take(arena, sorted.n, sizeof *all.spans.v),
                           .log = {sorted.v[0].first, sorted.v[0].last}};
    for (size_t i = 1; all.spans.v && i < sorted.n; i++) {
        const struct time_span x = {all.log.last, sorted.v[i].first};
        if (!sorted.v[i].heartbeat && length_of(x) > LEAST_SILENCE_S) all.spans.v[all.spans.n++] = x;
        all.log.last = fmax(all.log.last, sorted.v[i].last);
    }
    all.chance_length = EVENTS_MISSED * mean_distance(sorted);
    all.common_length = common_length(&all, arena);
    return all;
}

/* The silence that holds this time, or an empty span. */
static struct time_span silence_at(const struct silences *all, double time)
{
    size_t low = 0, high = all->spans.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (all->spans.v[middle].last <= time)
            low = middle + 1;
        else
            high = middle;
    }
    const bool is_silent = low < all->spans.n && all->spans.v[low].first < time;
    return is_silent ? all->spans.v[low] : (struct time_span){time, time};
}

/* How often a silence recurs on nearby days or weeks. MOSTLY means on at least half of them, but not all. */
enum recurrence { RARELY, MOSTLY, ALWAYS };

/* Finds how regularly the silence x recurs at the same time of the three days or weeks (`period`) before and after
 * it. */
static enum recurrence recurs(const struct silences *all, struct time_span x, double period)
{
    enum { NEARBY = 3 };
    /* The gap x, a time without events, counts as recurring on another day or week if a gap there covers at least
     * four fifths of the same hours. So a weekend that runs on into an outage on Monday is not taken for an ordinary
     * weekend. */
    const double slack = fmax(length_of(x) / 5, all->chance_length);
    int n_compared = 0, n_silent = 0;
    for (int k = -NEARBY; k <= NEARBY && length_of(x) < 1.1 * period; k++) {
        const struct time_span then = {x.first + k * period, x.last + k * period};
        const double middle = (then.first + then.last) / 2;
        if (k == 0 || middle < all->log.first || middle > all->log.last) continue;
        const struct time_span other = silence_at(all, middle);
        /* Leaves out of the comparison a day or week on which the gap without events is much longer than x. For
         * example, a silent weekend or a long outage says nothing about whether the log is silent every night. */
        if (length_of(other) > length_of(x) + period / 2) continue;
        n_compared++;
        n_silent += fmin(other.last, then.last) - fmax(other.first, then.first) >= length_of(x) - slack;
    }
    if (!n_silent || 2 * n_silent < n_compared) return RARELY;
    return n_silent < n_compared ? MOSTLY : ALWAYS;
}

/* Returns the silence x, shortened at both ends by the time for which a running log may have no event by chance. */
static struct time_span inner_part(const struct silences *all, struct time_span x)
{
    return (struct time_span){x.first + all->chance_length / 2, x.last - all->chance_length / 2};
}

/* Returns the span of row times whose labels are unknown because the event log has no events during `x`. A row's
 * events may lie from `early` seconds before it to `wait` seconds after it. */
static struct time_span rows_of_silence(const struct silences *all, struct time_span x, double early, double wait)
{
    /* A gap counts as ordinary up to this multiple of the log's common gap. It is below 2, because in a log that has
     * only dates, one lost day makes a gap twice as long as usual. */
    const double most_factor = 1.75;
    if (recurs(all, x, DAY_S) != RARELY || recurs(all, x, WEEK_S) != RARELY)
        return (struct time_span){x.first + early, x.last - wait};
    /* The gap without events does not recur, so it is a holiday or an outage, and the rows inside it get no label.
     * On a holiday nothing is lost by that, because there are no rows either. After an outage, the user learns of it
     * from the warning about unlabelled rows. */
    if (length_of(x) < fmin(wait, most_factor * all->common_length)) return inner_part(all, x);
    return (struct time_span){x.first - wait, x.last + early};
}

struct time_spans stretches_unlabelled(struct time_stretches s, double early, double wait, struct arena *arena)
{
    struct time_spans rows = {arena_take(arena, s.n + 1, sizeof *rows.v), 0};
    if (!rows.v) return rows;
    rows.v[rows.n++] = (struct time_span){-INFINITY, INFINITY};
    if (!s.n) return rows;
    qsort(s.v, s.n, sizeof *s.v, compare_firsts);
    const struct silences all = find_silences(s, arena);
    const double edge = EVENTS_AT_EDGE * mean_distance(s);
    /* Most events follow their row soon. So a row from before the log began has no label even if its window reaches
     * into the log. At the log's end, a row loses its label only if its whole window lies outside, since the last
     * rows' windows are cut short even in a complete log. */
    rows.v[0].last = all.log.first - edge;
    for (size_t i = 0; i < all.spans.n; i++)
        if (length_of(all.spans.v[i]) > all.chance_length)
            rows.v[rows.n++] = rows_of_silence(&all, all.spans.v[i], early, wait);
    rows.v[rows.n++] = (struct time_span){all.log.last + edge + early, INFINITY};
    return rows;
}

struct time_spans stretches_doubtful(struct time_stretches s, struct arena *arena)
{
    struct time_spans found = {arena_take(arena, s.n + 1, sizeof *found.v), 0};
    if (!found.v || !s.n) return found;
    qsort(s.v, s.n, sizeof *s.v, compare_firsts);
    const struct silences all = find_silences(s, arena);
    for (size_t i = 0; i < all.spans.n; i++) {
        const struct time_span x = all.spans.v[i];
        if (length_of(x) > all.chance_length && recurs(&all, x, DAY_S) == RARELY && recurs(&all, x, WEEK_S) == MOSTLY)
            found.v[found.n++] = inner_part(&all, x);
    }
    return found;
}

static int compare_spans(const void *a, const void *b)
{
    const struct time_span *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

void stretches_unite(struct time_spans *s, struct time_span period)
{
    size_t n = 0;
    qsort(s->v, s->n, sizeof *s->v, compare_spans);
    for (size_t i = 0; i < s->n; i++) {
        const struct time_span x = {fmax(s->v[i].first, period.first - 1), fmin(s->v[i].last, period.last + 1)};
        if (x.first >= x.last) continue;
        if (n && x.first < s->v[n - 1].last)
            s->v[n - 1].last = fmax(s->v[n - 1].last, x.last);
        else
            s->v[n++] = x;
    }
    s->n = n;
}
