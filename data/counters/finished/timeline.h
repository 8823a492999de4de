/* Counts a log's events in each period of ten minutes. Stored counter states keep their latest events *pending*,
 * that is, one by one, so that a later run can recognise rows that it reads again. Their number is limited, and
 * these counts tell from which time on events can stay pending. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_TIMELINE_H
#define MTPS_DATA_COUNTERS_FINISHED_TIMELINE_H

#include "common/base/containers/sets.h"
#include "common/base/team.h"
#include "data/counters/finished/plan.h"
#include "data/counters/overlap.h"

/* The events of a log, counted by period. A zeroed struct is empty. Like a buffer, it remembers that an allocation
 * has failed. */
struct counter_timeline {
    struct key_set keys;
    struct timeline_period *periods; /* [keys.n] */
    size_t capacity;
    bool failed;
};
/* Frees a timeline, and leaves it empty. */
void counter_timeline_close(struct counter_timeline *t);

void counter_timeline_add(struct counter_timeline *t, double time, uint64_t n_events);
/* Notes a row that lacks the values, such as labels, that n counters would count. An earlier run may have counted
 * the same row with those values, so the row still matters for detecting data that is delivered twice. */
void counter_timeline_add_unknown(struct counter_timeline *t, double time, uint64_t n);
void counter_timeline_merge(struct counter_timeline *to, const struct counter_timeline *from);
/* Gives every process the event counts of all. Collective. */
enum status counter_timeline_unite(struct counter_timeline *t, const struct team *team, struct error *err) MUST_USE;
/* Adds to the timeline the events that earlier runs have stored one by one (as pending) for the plan's counters. */
void counter_timeline_add_pending(struct counter_timeline *t, const struct counter_plan *plan);

/* Chooses the time after which events are stored individually, so that the next run can recognise rows that it reads
 * again. It is the earliest time with at most `most` events after it, over all processes and including those stored
 * by earlier runs. Events from before this run's period may add at most a quarter to this run's. It is -INFINITY if
 * all events fit. Collective. */
enum status counter_timeline_horizon(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, uint64_t most, double *out, struct error *err) MUST_USE;

/* Detects whether this run's rows largely repeat a period that an earlier run has already counted, as when a day's
 * file is exported again. A few late rows for such a period are no repeat. Collective. */
enum status counter_timeline_repeats(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, struct redelivery *out, struct error *err) MUST_USE;

/* The time at which the log ends if a few events lie far ahead of all others, as from a wrong clock,
 * and otherwise NaN. Nothing can be added to the timeline afterwards. */
double counter_timeline_usual_end(struct counter_timeline *t);

#endif
