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
/* Counts a row that gives no event to n counters because it lacks their outcomes, such as labels. An earlier run may
 * have read the same row with its outcomes, so it can still be a repeat. */
void counter_timeline_add_unknown(struct counter_timeline *t, double time, uint64_t n);
void counter_timeline_merge(struct counter_timeline *to, const struct counter_timeline *from);
/* Gives every process the event counts of all. Collective. */
enum status counter_timeline_unite(struct counter_timeline *t, const struct team *team, struct error *err) MUST_USE;
/* Adds to the timeline the events that earlier runs have stored one by one (as pending) for the plan's counters. */
void counter_timeline_add_pending(struct counter_timeline *t, const struct counter_plan *plan);

/* Gives the time from which on events are stored one by one, so that the next run can recognise repeats. It is the
 * earliest time with at most `most` events after it, counting those of all processes and those still stored one by
 * one from earlier runs. Events before this run's own may add only a quarter to their number. It is -INFINITY if all
 * events fit. Collective. */
enum status counter_timeline_horizon(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, uint64_t most, double *out, struct error *err) MUST_USE;

/* Finds out whether the rows deliver again, in bulk, a period that an earlier run has counted, as when a day's file
 * is exported anew. A few late rows for that period do not count as that. Collective. */
enum status counter_timeline_repeats(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, struct redelivery *out, struct error *err) MUST_USE;

/* The time at which the log ends if a few events lie far ahead of all others, as from a wrong clock,
 * and otherwise NaN. Nothing can be added to the timeline afterwards. */
double counter_timeline_usual_end(struct counter_timeline *t);

#endif
