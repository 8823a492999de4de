/* What time it is in a log, although some of its times are wrong.
 *
 * Everything here is a pure function of the times that it is given, in seconds. So a job that
 * resumes or replays has the same clock. docs/spec/follow-rules.md ("Time") states the rules for users. */
#ifndef MTPS_BASE_LOG_CLOCK_H
#define MTPS_BASE_LOG_CLOCK_H

#include <math.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- the times of one delivery ---- */

/* An interval of time that includes both ends. They are NaN if there are no times. */
struct time_span {
    double first, last;
};

/* Returns the least span that contains both spans. One that is NaN does not count. */
static inline struct time_span time_spans_join(struct time_span a, struct time_span b)
{
    return (struct time_span){fmin(a.first, b.first), fmax(a.last, b.last)};
}

/* Whether more than half of the shorter span lies within the other. */
bool time_spans_share_half(struct time_span a, struct time_span b);

void times_sort(double *times, size_t n);
/* Returns the span of the sorted times without their outliers. It begins with the shortest interval that holds half
 * of the times. That is extended on both sides, up to a gap that is longer than both this interval and `slack`. So a
 * minority of wrong times cannot move it far. */
struct time_span times_span(const double *sorted, size_t n, double slack);
/* Returns the part of a span from times_span() in which the rows were logged, without a tail of late ones at either
 * end. It is the whole span if the times are few, or evenly spread. */
struct time_span times_bulk(const double *sorted, size_t n, struct time_span span);

/* A period in which an event log has events without a long gap. Outside such periods, the log is taken to have been
 * down (data/raw/join/stretches.h). */
struct time_stretch {
    double first, last;
    double reached; /* the time up to which this period shows the log to have come; or NaN */
    uint64_t n;     /* the number of the log's rows in this period */
    bool heartbeat; /* the first row is a heartbeat (a time without a key), so no events were lost before it */
};
struct time_stretches {
    struct time_stretch *v;
    size_t n;
};
struct time_spans {
    struct time_span *v;
    size_t n;
};

/* ---- the clock ---- */

/* A series of deliveries, each with a time close to that of the one before. `first` and `now` are its first and
 * latest times. */
struct time_track {
    double first, now;
    double pace;    /* the longest recent advance from one delivery to the next, in seconds */
    uint64_t steps; /* the deliveries that have advanced `now`; 0: this struct holds no series */
};

enum { LOG_CLOCK_RIVALS = 3 };

/* The present time of a log. It is plain data, which checkpoints store. A zeroed clock has seen no delivery. */
struct log_clock {
    struct time_track believed;
    /* Recent series of deliveries whose times are far from the clock's, the most recently seen first. They may have
     * wrong times, or the log may really have jumped. If one goes on for long enough, the clock switches to it. */
    struct time_track rivals[LOG_CLOCK_RIVALS];
    double highest; /* the highest time that the clock has had while several deliveries confirmed it */
    /* A monotonic time for measuring ages. It advances with the clock, but never goes back. After the clock has
     * jumped back, the jump forward to where it was does not count as elapsed time. */
    double steady;
    double unbroken; /* the log time up to which deliveries have followed each other without a gap */
};

enum time_verdict {
    TIME_NEAR,
    TIME_AHEAD, /* the time is far ahead of the clock, which ignores it for now */
    TIME_BEHIND,
    TIME_JUMPED /* times far from the clock have kept coming, and it now follows them */
};

/* Returns the log's present time, or NaN before the first delivery. */
double log_clock_now(const struct log_clock *c);
/* Returns the seconds within which a time counts as near the clock: two hours, or three recent intervals between
 * deliveries. */
double log_clock_reach(const struct log_clock *c);
/* Whether several deliveries have agreed with the clock. */
bool log_clock_is_confirmed(const struct log_clock *c);
/* Whether the clock may be wrong: since it last advanced, a delivery has come with a time far from it. */
bool log_clock_is_doubted(const struct log_clock *c);

/* Tells whether a time is near the clock, ahead of it or behind it; never TIME_JUMPED. Every time is near a clock
 * that has seen none, and NaN is near any. */
enum time_verdict log_clock_judge(const struct log_clock *c, double time);
/* Tells the clock the time of a delivery that is accepted. NaN changes nothing. */
enum time_verdict log_clock_advance(struct log_clock *c, double time);
/* Advances the log's clock to the end of `period`, the time span of an accepted delivery's rows. If the span begins
 * near the clock and lasts at most a day and a half, the result is TIME_NEAR. So an unusually long delivery is not
 * mistaken for a jump in time. */
enum time_verdict log_clock_advance_over(struct log_clock *c, struct time_span period);
/* Advances the log's clock to the host's time of day, for a log whose rows have no times. A large jump may mean that
 * the job was stopped for long, but also that someone has set the host's clock. So that a wrong clock cannot age
 * everything at once, c->steady, by which ages are measured, advances by at most a day, or by log_clock_reach() if
 * that is longer. */
enum time_verdict log_clock_advance_by_host(struct log_clock *c, double time);

/* Whether a delivery's time span continues those of the earlier deliveries, accepted or not, without a jump in time.
 * Call it for every delivery, before advancing the clock. It updates only c->unbroken, and so changes no other
 * function's result. */
bool log_clock_follows_on(struct log_clock *c, struct time_span period);

#endif
