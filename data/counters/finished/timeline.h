/* How many events a log has in each period of ten minutes. Stored counter states may keep only so many of the latest
 * events pending, that is, one by one; this tells from which time on. */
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
/* Notes a row that is no later than the stored states, and lacks the outcomes of n counters. */
void counter_timeline_add_unknown(struct counter_timeline *t, double time, uint64_t n);
void counter_timeline_merge(struct counter_timeline *to, const struct counter_timeline *from);
/* Gives every process the event counts of all. Collective. */
enum status counter_timeline_unite(struct counter_timeline *t, const struct team *team, struct error *err) MUST_USE;
/* Adds the pending events in the stored states that the plan's counters continue from. */
void counter_timeline_add_pending(struct counter_timeline *t, const struct counter_plan *plan);

/* Gives the earliest time from which on there are at most `most` events, counting those of all processes and the
 * pending ones of the stored states. If it reaches back before this run's own events, the limit is a quarter above
 * their number. It is -INFINITY if all events fit. Collective. */
enum status counter_timeline_horizon(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, uint64_t most, double *out, struct error *err) MUST_USE;

/* Finds whether the rows deliver a period that an earlier run has counted again in bulk, and do not just add a few
 * late rows to it. Collective. */
enum status counter_timeline_repeats(const struct counter_timeline *t, const struct counter_plan *plan,
                                     const struct team *team, struct redelivery *out, struct error *err) MUST_USE;

/* The time at which the log ends if a few events lie far ahead of all others, as from a wrong clock,
 * and otherwise NaN. Nothing can be added to the timeline afterwards. */
double counter_timeline_usual_end(struct counter_timeline *t);

#endif
