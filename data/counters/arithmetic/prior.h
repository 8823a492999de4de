/* The prior of a mean counter: the value towards which a group's mean, such as a user's click rate, is smoothed.
 *
 * With `prior: auto` it is the mean of the log's first COUNTER_PRIOR_ROWS events, of all groups and in the order of
 * their rows' times. Rows of one time are taken together. A row's prior includes earlier rows only as far as all
 * their outcomes were known before its time. So no label leaks, and clicks, which are known at once, do not outweigh
 * non-clicks, which are known only after a wait. After those first events the prior is fixed, so a user's rate
 * depends only on that user's events, also in a request.
 *
 * The prior's state is stored among those of the counter's groups, under a key of its own. It depends only on the
 * set of events, and not on the order in which they were added. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_PRIOR_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_PRIOR_H

#include "data/counters/arithmetic/state.h"

enum { COUNTER_PRIOR_ROWS = 1000 };

static inline bool counter_learns_prior(const struct counter_cfg *cfg)
{
    return cfg->kind == COUNTER_MEAN && cfg->prior_from_log && cfg->smooth > 0;
}

uint64_t counter_prior_key(const struct counter_cfg *cfg);

/* Returns the prior of a mean for a row at this time, or NaN if none is known yet. `state` is the one stored under
 * counter_prior_key(), and is read only with `prior: auto`. */
double counter_prior(const struct counter_cfg *cfg, struct text state, double time);
/* Returns the time from which a prior that is learnt from the log (`prior: auto`) is final: counter_prior() of this
 * state gives the same value for all later rows. */
double counter_prior_settled(const struct counter_cfg *cfg, struct text state);

/* Gathers the first events of a log, whose mean is a counter's prior. A zeroed struct has none. Like a buffer, it
 * remembers that an allocation has failed. The members are private. */
struct counter_first_events {
    struct counter_moment *moments; /* for each distinct time, the number and sum of just that time's events */
    size_t n, capacity;
    bool is_full; /* the prior has enough events, so rows after `until` are not needed */
    double until;
    bool failed;
};
void counter_first_events_close(struct counter_first_events *f);

void counter_first_events_add(struct counter_first_events *f, double time, double number);
/* Adds the events that the state of a prior holds. */
void counter_first_events_merge(struct counter_first_events *f, struct text state);
/* Adds the events from the stored state of a counter's prior to `f`, which may have some of them already. To count
 * none twice, for each time that occurs in both it keeps only the entry with more events. */
void counter_first_events_unite(struct counter_first_events *f, struct text state);
/* Removes from `f` the events of all rows whose time is `time` or later. */
void counter_first_events_cut(struct counter_first_events *f, double time);
/* Appends the events gathered in `f` to `out`, as the stored state of a counter's prior. Without events, it appends
 * nothing. */
enum status counter_first_events_save(struct counter_first_events *f, struct buffer *out, struct error *err) MUST_USE;

#endif
