/* The arithmetic of data.counters. Three drivers use it, and so give the same bits:
 *
 *   finished/   counts a whole log before training, in bounded memory (finished_counts.h)
 *   followed/   keeps the states of a growing log from pass to pass (followed_counts.h)
 *   request/    adds the events of a request to the states of a bundle (request_events.h)
 *
 * A *group* is the rows that have the same values of `of`. A row that passes the counter's
 * `where` gives its group an *event*: a number or an id, and the time at which it became known,
 * which is never before the row's own time. A row sees the events that were known strictly before
 * its time, so it cannot see its own.
 *
 * A group's *state* is all that later rows need of its events. It has a *folded* part of bounded
 * size, and the *pending* events, which a later row may still have to leave out. Events are
 * folded in the order of (known, number, id), and a value folds the pending ones on a copy. So if
 * events are added in the order of their rows' times, the values have the same bits however the
 * events were divided among deliveries, versions and requests.
 *
 * Anything that comes out of that order is still taken: an old event is folded when it comes, and
 * an old row sees all that is folded.
 *
 * A state is bytes without pointers (layout.h). Its address and size are multiples of 8. The empty
 * text is the state of a group without events. No function here keeps or changes a state that it
 * is given, so threads may share states. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_STATE_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_STATE_H

#include "common/base/containers/buffer.h"
#include "common/base/text/text.h"
#include "common/config/settings.h"

/* What one row adds to its group's counter. Times are in seconds. */
struct counter_event {
    double time;  /* the time of the event's row */
    double known; /* when the event became known; at least `time` */
    /* The event's value, which is finite, and not -0. It is 1 for a count. For a list it is 1 plus the event's
     * *rank*, which is below 2^32 and orders events that are known at the same time. The aligned lists of a sequence
     * (counter_cfg.beside) give a row the same rank; any other list has the rank 0. With `once_per`, it is the
     * counter_code() of that value. */
    double number;
    struct text id; /* the id that a list gets, which is not empty; borrowed */
};

/* Returns the *code* of a value of `once_per`: as many bits of its hash, counter_part(), as a double holds. */
static inline double counter_code(uint64_t part)
{
    return (double)(part >> 11);
}

/* The time that every row has for a list counter without a `time`. The list's stored items count as earlier than
 * this time, and its value is read after it. */
#define COUNTER_UNTIMED 0.0

/* Compares two events in the order in which counters fold them: by `known`, number and id. It suits qsort(). The
 * functions of this header take events in this order. */
int counter_events_compare(const void *a, const void *b);

/* ---- values ---- */

struct counter_value {
    double number;     /* the counter's value; NaN if it is missing, or a list */
    struct text items; /* a list's ids, the oldest first; read them with counter_items_next() */
    size_t n_items;
    /* The lists that successive rows of a group get are overlapping slices of one series of ids. items_end is the
     * byte at which this list ends in that series, and is_continued tells whether an earlier row of the walk has got
     * a list. */
    uint64_t items_end;
    bool is_continued;
};

/* Takes the first id off the items, which are not empty. */
struct text counter_items_next(struct text *items);

enum { COUNTER_WINDOW_STEPS = 24 };

/* The number and sum of the events that became known in one of the COUNTER_WINDOW_STEPS steps of a counter's window. */
struct counter_bucket {
    double step; /* floor(known / (window / COUNTER_WINDOW_STEPS)) */
    double n, sum;
};

/* With `once_per`, a group remembers this many distinct values of it. A value counts twice only if this many others
 * come between, so its repeats add at most an eighth to what those others count. */
enum { COUNTER_RECENT_VALUES = 8 };

/* The latest counted event that had a given value of `once_per`. */
struct counter_recent {
    double known, code;
};

/* Goes through one group's events in the order of time, and computes a counter's values on the way. A zeroed struct
 * is ready, and keeps its memory from group to group. Only lists allocate. The members are private. */
struct counter_walk {
    const struct counter_cfg *cfg;
    double last, n, sum; /* the running copies of these members of struct counter_head */
    double decayed_seconds, decay;
    struct counter_bucket buckets[COUNTER_WINDOW_STEPS + 1];
    struct counter_recent recent[COUNTER_RECENT_VALUES]; /* the oldest first */
    size_t n_folded;   /* the number of window buckets, `once_per` values or list items held */
    struct buffer ids; /* a list's items are these ids from first_id on */
    size_t first_id;
    uint64_t n_dropped; /* bytes that have been dropped from the front of `ids` */
    bool has_given_list;
    /* The events that the walk has not reached yet: first the pending ones of the group's state, and then those
     * given to counter_walk_begin(). */
    const struct counter_pending *pending, *pending_end;
    struct text pending_ids;
    const struct counter_event *events, *events_end;
};
void counter_walk_close(struct counter_walk *w);

/* Begins the walk through a group, from its stored state and n further events. All is borrowed until the next group. */
void counter_walk_begin(struct counter_walk *w, const struct counter_cfg *cfg, struct text state,
                        const struct counter_event *events, size_t n);
/* Gives the value for a row at this time, which is not earlier than that of the previous call.
 * `prior` is counter_prior() at that time (prior.h); only a mean reads it. The items are valid
 * until the next call. Only a list can fail, for lack of memory. */
enum status counter_walk_value(struct counter_walk *w, double time, double prior, struct counter_value *out,
                               struct error *err) MUST_USE;

/* ---- making states ---- */

struct counter_addition {
    const struct counter_event *events; /* [n] the events to add, at least one */
    size_t n;
    /* [cfg->of.n] The hashes of the group's `of` values (key.h). It may be NULL if the group's state has them
     * already. */
    const uint64_t *parts;
    /* Events that are known after this time are not folded into the totals, but stay pending. Otherwise one wrong
     * time in the future would freeze the group. INFINITY if all times are believed. */
    double horizon;
};
/* Adds events to a group's state, and appends the new state to `out`, which must not hold `state`. Events are folded
 * into the totals up to add->horizon or the group's latest row, whichever is earlier. `w` is only used for its
 * memory. */
enum status counter_state_add(struct counter_walk *w, const struct counter_cfg *cfg, struct text state,
                              const struct counter_addition *add, struct buffer *out, struct error *err) MUST_USE;

/* Appends a group's state without its pending events, so only its totals or list. That is empty if all events are
 * pending. */
void counter_state_folded_part(const struct counter_cfg *cfg, struct text state, struct buffer *out);

struct counter_cut {
    double before;  /* the pending events of rows from this time on are left out */
    double horizon; /* the remaining events are folded into the totals up to this time, as in counter_state_add() */
};
/* Whether counter_state_cut() would leave a group's state as it is. */
bool counter_state_is_settled(const struct counter_cfg *cfg, struct text state, struct counter_cut cut);
/* Drops a group's pending events from cut.before on, folds the rest up to cut.horizon, and appends the resulting
 * state, which may be empty. `w` is only used for its memory. */
enum status counter_state_cut(struct counter_walk *w, const struct counter_cfg *cfg, struct text state,
                              struct counter_cut cut, struct buffer *out, struct error *err) MUST_USE;

/* The erased ids of one column, as their counter_part() hashes. */
struct erased_parts {
    const char *column;
    const uint64_t *sorted;
    size_t n;
};
/* Appends a group's state without the events of erased ids, and returns true, if the counter's `once_per` is just
 * the column of those ids and the state has such events. What is left may be empty. */
bool counter_state_erase(const struct counter_cfg *cfg, struct text state, struct erased_parts erased,
                         struct buffer *out);

/* Begins a group's state for a list counter without a `time`, in `out`, which is empty at first. Call
 * counter_items_add() for each of its n ids next, and then counter_list_end(). */
void counter_list_begin(const struct counter_cfg *cfg, const uint64_t *parts, size_t n, struct buffer *out);
/* Appends an id with its length. */
void counter_items_add(struct buffer *items, struct text id);
void counter_list_end(struct buffer *out);

/* Adds `seconds` to all times of a state, in place. A window moves by whole steps. */
void counter_state_move(const struct counter_cfg *cfg, void *state, double seconds);

/* ---- looking at states ---- */

/* Whether untrusted bytes are a counter state that is safe for all functions here and in prior.h. */
bool counter_state_is_valid(const struct counter_cfg *cfg, uint64_t key, struct text state);

/* An iterator over a group's pending events, which its state still holds one by one. It is not for the state of a
 * prior. The members are private. */
struct counter_unfolded {
    const struct counter_cfg *cfg;
    const struct counter_pending *next, *end;
    struct text ids;
    double latest;
};
struct counter_unfolded counter_unfolded_begin(const struct counter_cfg *cfg, struct text state);
/* Gives the next pending event, or returns false. A state does not keep the times of rows, so out->time is the
 * latest time that the event's row can have had. */
bool counter_unfolded_next(struct counter_unfolded *u, struct counter_event *out);

/* Return two times of a group's state: that of the latest row that gave an event, and when the latest event that is
 * no longer pending became known. Each is -INFINITY if there is none. */
double counter_state_latest(struct text state);
double counter_state_folded(struct text state);
/* Returns at most how many of the state's events became known at the time counter_state_folded(). Only a count of
 * rows without a window or half-life knows that; for other counters it is INFINITY. */
double counter_state_last_events(const struct counter_cfg *cfg, struct text state);
/* Returns the time after which rows get the values of an empty state, so that the group may be forgotten. It is
 * INFINITY without a gap, window or half-life, and for the state of a prior. */
double counter_state_expiry(const struct counter_cfg *cfg, struct text state);
/* Returns the hashes of the group's `of` values (key.h). A state has them only if `of` has several expressions;
 * otherwise NULL. */
const uint64_t *counter_state_parts(const struct counter_cfg *cfg, struct text state);

#endif
