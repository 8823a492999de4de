/* The clock follows one *track*: a series of deliveries, each with a time close to that of the one before. A
 * delivery whose time is far from that track begins or continues another, a *rival*. If a rival keeps advancing
 * while the clock's own track gets no deliveries, the log has really jumped, and the clock switches to the rival. */
#include "common/base/log_clock.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/order.h"

enum {
    HOUR_S = 3600,
    LEAST_REACH_S = 2 * HOUR_S,
    PACES_IN_REACH = 3,
    PACES_REMEMBERED = 8,
    WITNESSES = 3, /* a time is trusted once so many deliveries have agreed on it */
    /* When a log's times jump, the clock accepts the jump only once later deliveries have confirmed it. Their times
     * must advance by the jump's length divided by PARTS_OF_JUMP, clamped between LEAST_PROOF_S and MOST_PROOF_S
     * seconds. */
    PARTS_OF_JUMP = 8,
    LEAST_PROOF_S = 90 * 60,
    MOST_PROOF_S = 6 * HOUR_S,
    /* The longest period of one delivery: a daily file has stragglers, and a day can have 25 hours. */
    LONGEST_DELIVERY_S = 36 * HOUR_S,
    MOST_HOST_JUMP_S = 24 * HOUR_S
};

enum { LEAST_FOR_BULK = 32 }; /* the fewest times whose quartiles mean something */

/* ---- the times of one delivery ---- */

void times_sort(double *times, size_t n)
{
    size_t i = 1;
    while (i < n && times[i - 1] <= times[i]) i++;
    if (i < n) qsort(times, n, sizeof *times, order_doubles);
}

struct time_span times_span(const double *sorted, size_t n, double slack)
{
    if (!n) return (struct time_span){NAN, NAN};
    size_t width = (n - 1) / 2, low = 0;
    for (size_t i = 1; i + width < n; i++)
        if (sorted[i + width] - sorted[i] < sorted[low + width] - sorted[low]) low = i;
    size_t high = low + width;
    double silence = fmax(sorted[high] - sorted[low], slack);
    while (low > 0 && sorted[low] - sorted[low - 1] <= silence) low--;
    while (high + 1 < n && sorted[high + 1] - sorted[high] <= silence) high++;
    return (struct time_span){sorted[low], sorted[high]};
}

/* Cuts tails of outlying times off a span. Let q be the distance from the median to a quartile. Evenly spread times
 * would end 2 q from the median, so an end beyond 3 q is cut back to 2 q. The nearer quartile gives q, because a
 * tail pulls the other one outwards. */
struct time_span times_bulk(const double *sorted, size_t n, struct time_span span)
{
    if (n < LEAST_FOR_BULK) return span;
    double median = sorted[n / 2];
    double quarter = fmin(median - sorted[n / 4], sorted[n - 1 - n / 4] - median);
    if (!(quarter > 0)) return span; /* a quartile equals the median, as with mere dates */
    if (span.first < median - 3 * quarter) span.first = median - 2 * quarter;
    if (span.last > median + 3 * quarter) span.last = median + 2 * quarter;
    return span;
}

static bool has_middle_of(struct time_span outer, struct time_span inner)
{
    double middle = (inner.first + inner.last) / 2;
    return outer.first < middle && middle < outer.last;
}

bool time_spans_share_half(struct time_span a, struct time_span b)
{
    return has_middle_of(a, b) || has_middle_of(b, a);
}

/* ---- tracks ---- */

static double reach_of(const struct time_track *t)
{
    return fmax(LEAST_REACH_S, PACES_IN_REACH * t->pace);
}

static void step_to(struct time_track *t, double time)
{
    double step = time - t->now;
    assert(t->steps);
    t->pace = fmax(step, t->pace - step / PACES_REMEMBERED);
    t->now = time;
    t->steps++;
}

static double jump_to(const struct log_clock *c, const struct time_track *rival)
{
    return fabs(rival->first - c->believed.now);
}

/* Whether a delivery's time fits `rival`, a series of earlier deliveries whose times are far from the log's clock.
 * Both must be ahead of the clock, or both behind it. The time must be near the series' latest one, or later by at
 * most twice the series' distance from the clock. The latter allows for a log whose deliveries have become rarer. */
static bool continues(const struct log_clock *c, const struct time_track *rival, double time)
{
    bool same_side = (time > c->believed.now) == (rival->now > c->believed.now);
    double step = time - rival->now, reach = reach_of(rival);
    return rival->steps && same_side && step >= -reach && step <= fmax(reach, 2 * jump_to(c, rival));
}

/* For a delivery whose time is far from the clock, finds the series of such deliveries that it continues, or begins
 * a new one. That series moves to the front of c->rivals. */
static struct time_track *find_rival(struct log_clock *c, double time)
{
    size_t i = LOG_CLOCK_RIVALS - 1;
    struct time_track found = {time, time, c->believed.pace, 1};
    double nearest = INFINITY;
    for (size_t k = 0; k < LOG_CLOCK_RIVALS; k++) {
        double distance = fabs(time - c->rivals[k].now);
        if (!continues(c, &c->rivals[k], time) || distance >= nearest) continue;
        nearest = distance;
        found = c->rivals[i = k];
    }
    /* If this delivery's time is far ahead of the earlier deliveries of its series, it may be wrong. So it is added
     * to a copy of the series, which evicts the last entry of c->rivals. The original series stays, so that later
     * deliveries with correct times can continue it. */
    if (nearest > reach_of(&found)) i = LOG_CLOCK_RIVALS - 1;
    memmove(c->rivals + 1, c->rivals, i * sizeof *c->rivals);
    c->rivals[0] = found;
    return c->rivals;
}

/* Whether a jump in the log's times is real, so that the clock should follow `rival`, the deliveries since the jump.
 * That takes several deliveries whose times advance over some hours: many files of one hour do not prove it, nor
 * does a constant time such as 0. As an exception, a clock that rests on only a few deliveries may go back without
 * waiting for hours, because going back makes nothing expire. */
static bool has_lasted(const struct log_clock *c, const struct time_track *rival)
{
    double proof = fmin(jump_to(c, rival) / PARTS_OF_JUMP, MOST_PROOF_S);
    if (rival->steps < WITNESSES) return false;
    if (!log_clock_is_confirmed(c) && rival->now < c->believed.now) return true;
    return rival->now - rival->first >= fmax(proof, LEAST_PROOF_S);
}

/* ---- the clock ---- */

double log_clock_now(const struct log_clock *c)
{
    return c->believed.steps ? c->believed.now : (double)NAN;
}

double log_clock_reach(const struct log_clock *c)
{
    return reach_of(&c->believed);
}

bool log_clock_is_confirmed(const struct log_clock *c)
{
    return c->believed.steps >= WITNESSES;
}

bool log_clock_is_doubted(const struct log_clock *c)
{
    return c->rivals[0].steps > 0;
}

enum time_verdict log_clock_judge(const struct log_clock *c, double time)
{
    double ahead = time - log_clock_now(c), reach = log_clock_reach(c);
    if (ahead > reach) return TIME_AHEAD;
    return ahead < -reach ? TIME_BEHIND : TIME_NEAR;
}

/* Makes the clock follow `track`, a series of deliveries, and forgets all series with other times. `passed` is the
 * seconds to add to c->steady. */
static void believe(struct log_clock *c, struct time_track track, double passed)
{
    c->believed = track;
    c->steady += passed;
    if (log_clock_is_confirmed(c)) c->highest = fmax(c->highest, track.now);
    memset(c->rivals, 0, sizeof c->rivals);
}

static enum time_verdict advance(struct log_clock *c, double time, double most_passed)
{
    enum time_verdict verdict = log_clock_judge(c, time);
    struct time_track track = c->believed;
    if (isnan(time)) return TIME_NEAR;
    if (!track.steps) {
        *c = (struct log_clock){.believed = {time, time, 0, 1}, .steady = time, .unbroken = time};
        return TIME_NEAR;
    }
    if (verdict == TIME_NEAR) {
        if (time <= track.now) return TIME_NEAR;
        step_to(&track, time);
        /* Limits how fast the usual interval between deliveries may grow. Otherwise one gap of a few missing
         * deliveries would widen the clock's tolerance so much that the next wrong time would be accepted. */
        track.pace = fmin(track.pace, fmax(HOUR_S, 1.5 * c->believed.pace));
        believe(c, track, time - c->believed.now);
        return TIME_NEAR;
    }
    struct time_track *rival = find_rival(c, time);
    bool is_usual_step = time > rival->now && time - rival->now <= reach_of(rival);
    if (time > rival->now) step_to(rival, time);
    if (!is_usual_step || !has_lasted(c, rival)) return verdict;
    /* Only the part of the jump beyond the latest time that the clock has ever shown counts as elapsed. So jumping
     * back to the present after a backfill of old data ages nothing. */
    double passed = fmax(time - fmax(track.now, c->highest), 0);
    believe(c, *rival, fmin(passed, most_passed + (time - rival->first)));
    c->unbroken = time;
    return TIME_JUMPED;
}

enum time_verdict log_clock_advance(struct log_clock *c, double time)
{
    return advance(c, time, INFINITY);
}

enum time_verdict log_clock_advance_over(struct log_clock *c, struct time_span period)
{
    double length = period.last - period.first;
    if (length <= LONGEST_DELIVERY_S && log_clock_judge(c, period.first) == TIME_NEAR &&
        log_clock_judge(c, period.last) == TIME_AHEAD)
        c->believed.pace = fmax(c->believed.pace, length);
    return log_clock_advance(c, period.last);
}

enum time_verdict log_clock_advance_by_host(struct log_clock *c, double time)
{
    return advance(c, time, fmax(MOST_HOST_JUMP_S, log_clock_reach(c)));
}

bool log_clock_follows_on(struct log_clock *c, struct time_span period)
{
    double now = log_clock_now(c), end = fmax(now, c->unbroken);
    bool is_whole = period.last - period.first <= LONGEST_DELIVERY_S;
    double begins = is_whole ? period.first : period.last;
    bool follows_on = period.last >= now && begins <= end + log_clock_reach(c);
    if (follows_on) c->unbroken = fmax(end, period.last);
    return follows_on;
}
