/* The binary layout of one group's counter state (state.h), such as one user's click count. Internal to data/counters.
 * Checkpoints and bundles store these bytes, little-endian. *Folded* events are summed up in the totals, and *pending*
 * ones are still stored one by one. In this order, a state has:
 *
 *   struct counter_head
 *   uint64_t[of.n]                      the parts of the key, if `of` has several expressions
 *   struct counter_bucket[n_folded]     with a window
 *   struct counter_recent[n_folded]     with once_per
 *   struct counter_pending[n_pending]   in the order of folding
 *   n_folded + n_pending ids            of a list, the oldest first
 *   zeros up to a multiple of 8 bytes
 *
 * An id is its length and then its bytes. The length is one byte, or LONG_ID and a uint32_t.
 *
 * The state of a prior is a head with is_prior set, and struct counter_moment[n_folded]. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_LAYOUT_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_LAYOUT_H

#include <math.h>

#include "data/counters/arithmetic/state.h"

enum {
    LONG_ID = 255,
    HALF_LIVES_KEPT = 64 /* after so many half-lives without an event, a group's weights are exactly 0 */
};

struct counter_head {
    uint16_t n_folded, is_prior;
    uint32_t n_pending;
    double latest; /* the time of the latest row that gave an event */
    double last;   /* when the latest event in the totals became known; -INFINITY: they have none */
    double n, sum; /* the count and sum of the folded events; with a half-life, decayed to `last` */
};

struct counter_pending {
    double known, number;
};

/* One entry in the state of a mean's prior: the number and sum of all events up to and including the rows of this
 * time. The sum is a 128-bit integer in units of 2^-32, so that it does not depend on the order of adding. */
struct counter_moment {
    double time;
    uint64_t n, sum_low, sum_high;
};

/* Pointers to the sections in the bytes of a group's counter state. */
struct counter_layout {
    const struct counter_head *head;
    const uint64_t *parts;
    const struct counter_bucket *buckets;
    const struct counter_recent *recent;
    const struct counter_pending *pending;
    struct text ids; /* a list counter's packed ids, including the padding after them */
};
/* Finds the sections of a group's counter state, which must not be a prior's. An empty state gives an empty head,
 * and no key parts. */
struct counter_layout counter_layout_of(const struct counter_cfg *cfg, struct text state);

static inline size_t counter_n_parts(const struct counter_cfg *cfg)
{
    return cfg->of.n > 1 ? cfg->of.n : 0;
}

static inline double counter_step_length(const struct counter_cfg *cfg)
{
    return cfg->window / COUNTER_WINDOW_STEPS;
}

/* Whether a counter is a plain count, without a window or half-life. Such a counter uses counter_head.sum in a
 * special way.
 *
 * A row must not see the events of its own time. Other counters ensure that by storing their latest events one by
 * one. A plain count instead keeps in `sum` the value that it gave to the rows of the group's latest time, so the
 * state stays small even if many rows share that time. With `gives: age`, `sum` is the time of the first event since
 * the last gap. */
static inline bool counter_remembers_value(const struct counter_cfg *cfg)
{
    return cfg->kind == COUNTER_COUNT && cfg->window == 0 && cfg->half_life == 0;
}

/* walk.c: the factor by which a half-life shrinks weights in so many seconds. */
double counter_decay(const struct counter_cfg *cfg, double seconds);
/* walk.c: folds the events that are known before a time into the group's totals or list. */
void counter_walk_fold(struct counter_walk *w, double before);
/* Takes the group's next event that is not yet folded into its totals or list. False if no such event is known
 * before the time `before`. It is defined in walk.c. */
bool counter_walk_next(struct counter_walk *w, double before, struct counter_event *out);
/* prior.c: whether a state that begins with the head of a prior is well-formed. */
bool counter_prior_is_valid(struct text state);

#endif
