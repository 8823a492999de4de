/* Keeps rows with wrong timestamps from freezing or emptying a followed job's counters.
 *
 * Each counter has a clock that estimates the log's true time (common/base/log_clock.h). Only events up to that time
 * are added to a group's totals. An event dated in the future is stored separately, and rows do not see it before
 * its time, just as in a finished log.
 *
 * The clock can be misled, if the log begins with wrong times or has them for hours. When the log then returns to
 * the true time, some groups' states are dated in the future, and would no longer decay. Each such state is *moved*:
 * all its times are shifted back to just before the current delivery. But the log may instead have gone back for a
 * backfill, and the states were right. So an unchanged copy of each state is *parked*, and the group returns to it
 * when the log reaches the copy's time again. */
#include <math.h>

#include "data/counters/followed/parts.h"

enum {
    PERIOD_SAMPLE = 1024,
    STRAY_S = 2 * 3600 /* a row's time is an outlier beyond so many seconds from the rest of its delivery */
};

static const struct counter_record *record_at(struct text set, size_t at)
{
    return (const void *)(set.s + at);
}

/* ---- the clock ---- */

static struct time_span period_of_sample(struct text set)
{
    double sample[PERIOD_SAMPLE];
    size_t n = 0, n_rows = 0;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) n_rows++;
    size_t stride = n_rows / PERIOD_SAMPLE + 1;
    for (size_t at = 0, i = 0; at < set.n; at += record_at(set, at)->size, i++)
        if (i % stride == 0) sample[n++] = record_at(set, at)->time;
    times_sort(sample, n);
    return times_span(sample, n, STRAY_S);
}

struct time_span followed_period(struct text set)
{
    const struct time_span most = period_of_sample(set);
    struct time_span period = most;
    for (size_t at = 0; at < set.n; at += record_at(set, at)->size) {
        double time = record_at(set, at)->time;
        if (time < period.first && time >= most.first - STRAY_S) period.first = time;
        if (time > period.last && time <= most.last + STRAY_S) period.last = time;
    }
    return period;
}

/* Advances a counter's clock, its estimate of the log's true time, past a delivery whose rows span `period`. Returns
 * the time up to which events may be added to the counter's totals. That is the end of the period, unless all of it
 * seems wrongly dated in the future; then it is the clock's time. The result is never after the delivery's last row,
 * so in an ordered log no later row precedes it. */
double followed_advance(struct counter_times *t, struct time_span period)
{
    struct log_clock *clock = &t->clock;
    bool begins_ahead = log_clock_judge(clock, period.first) == TIME_AHEAD;
    t->present = log_clock_is_confirmed(clock) ? fmin(log_clock_now(clock), period.first) : (double)NAN;
    bool ends_ahead = log_clock_advance_over(clock, period) == TIME_AHEAD;
    double horizon = begins_ahead && ends_ahead ? log_clock_now(clock) : period.last;
    t->folded = fmax(t->folded, horizon);
    t->until = fmax(log_clock_now(clock), period.last);
    return horizon;
}

/* ---- groups on the wrong side of a jump ---- */

struct jumping {
    struct counting x;
    struct counter_times *times;
    struct time_span period;
    double future; /* a group's state that is dated after this time is wrong, and is moved back */
    struct buffer copy;
};

/* Copies a group's state to scratch memory, because counting_put() must not get bytes from the store that it writes
 * to. */
static enum status copy_state(struct jumping *j, struct text state, struct text *out, struct error *err)
{
    buffer_clear(&j->copy);
    buffer_add(&j->copy, state.s, state.n);
    *out = (struct text){j->copy.text, j->copy.n};
    return j->copy.failed ? mem_error(err, "counters", state.n) : ST_OK;
}

static enum status return_to_parked(struct jumping *j, uint64_t key, struct error *err)
{
    struct text parked = counting_find(j->x, key, ROLE_PARKED);
    if (!parked.n || counter_state_folded(parked) > j->period.last) return ST_OK;
    TRY(copy_state(j, parked, &parked, err));
    TRY(counting_put(j->x, key, ROLE_OWN, parked, err));
    return counting_put(j->x, key, ROLE_PARKED, (struct text){0}, err);
}

/* When the log's time jumps back, each group's state is backed up (parked). This returns whether a group should keep
 * its backup from an earlier jump. It should if the counter's clock has really reached that backup's time before,
 * because the log is then likely to return there. */
static bool keeps_parked(const struct jumping *j, uint64_t key)
{
    const struct log_clock *clock = &j->times->clock;
    const struct text parked = counting_find(j->x, key, ROLE_PARKED);
    return parked.n && counter_state_folded(parked) <= clock->highest + log_clock_reach(clock);
}

static enum status move_back(struct jumping *j, uint64_t key, struct error *err)
{
    struct text state = counting_find(j->x, key, ROLE_OWN);
    double folded = counter_state_folded(state);
    if (folded <= j->future) return ST_OK;
    TRY(copy_state(j, state, &state, err));
    if (!keeps_parked(j, key)) TRY(counting_put(j->x, key, ROLE_PARKED, state, err));
    j->times->has_parked = true;
    counter_state_move(j->x.cfg, j->copy.text, j->period.first - STRAY_S - folded);
    return counting_put(j->x, key, ROLE_OWN, state, err);
}

/* Returns the time after which a group's counter state counts as wrongly dated in the future: a margin after the end
 * of the current delivery (`period`). Returns INFINITY if the delivery has arrived late, since its times then say
 * nothing about the present. */
static double begin_of_future(const struct log_clock *clock, struct time_span period)
{
    bool is_late = log_clock_is_confirmed(clock) && log_clock_judge(clock, period.last) == TIME_BEHIND;
    return is_late ? (double)INFINITY : period.last + log_clock_reach(clock);
}

enum status followed_follow_jumps(struct counting x, struct text set, struct time_span period, struct error *err)
{
    struct counter_times *times = &x.layer->times[x.counter];
    struct jumping j = {x, times, period, begin_of_future(&times->clock, period), {0}};
    bool may_return = times->has_parked, may_move = times->folded > j.future;
    if (!may_return && !may_move) return ST_OK;
    enum status st = ST_OK;
    for (size_t at = 0; st == ST_OK && at < set.n; at += record_at(set, at)->size) {
        uint64_t key = record_at(set, at)->key;
        if (may_return) st = return_to_parked(&j, key, err);
        if (may_move && st == ST_OK) st = move_back(&j, key, err);
    }
    buffer_close(&j.copy);
    return st;
}
