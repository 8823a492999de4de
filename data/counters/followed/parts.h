/* Internal declarations of a followed job's counters (followed_counts.h), which these files implement:
 *
 *   followed_counts.c   deliveries: their values, their changes, committing
 *   wrong_times.c       each counter's clock, and groups whose time was wrong
 *   eras.c              going on from the states of an earlier run
 *   groups.c            forgetting, visiting and erasing the committed groups
 *   stored.c            saving and loading
 *
 * The counter states of the groups, such as users, lie in three *layers*, so that uncommitted changes can be dropped.
 * The lowest layer has the committed states, the next the changes from the deliveries that have been read since, and
 * the top one those from the delivery that is being read. A lookup takes the highest layer that has the group. The
 * same code counts a delivery into any layer. */
#ifndef MTPS_DATA_COUNTERS_FOLLOWED_PARTS_H
#define MTPS_DATA_COUNTERS_FOLLOWED_PARTS_H

#include "common/base/log_clock.h"
#include "common/base/mem.h"
#include "data/counters/followed/followed_counts.h"
#include "data/counters/followed/group_log.h"
#include "data/counters/overlap.h"
#include "data/counters/stored/group_table.h"

/* The times that one counter has reached in the log, measured by its own `time` expression. Checkpoints store them. */
struct counter_times {
    struct log_clock clock;
    double folded; /* events up to this time may have been added to their groups' totals; NaN at first */
    /* The time by which groups expire: one that both `clock` and the last delivery have reached; or NaN. */
    double present;
    double until; /* the time of the latest counted row, ignoring wrong times; NaN if there is none */
    uint32_t has_parked;
    uint32_t era; /* the number of earlier runs whose stored states the counter continues from */
};

struct followed_layer {
    struct group_log groups;
    struct counter_times *times; /* [data->n_counters] how far each counter has come in the log's time */
    const struct followed_layer *below;
};

/* A counter's value for the rows of one group and time. */
struct counted_value {
    union {
        double number;
        size_t first; /* the offset of a list's ids in followed_counts.items */
    };
    uint32_t n_items, item_bytes;
};

/* The group states that earlier runs have stored for a counter. They stay in memory until the log has moved past the
 * last row that those runs have counted. */
struct loaded_past {
    const struct counter_cfg *cfg; /* the counter; NULL while its states are not loaded */
    /* The groups' states in each stored snapshot of the counter, newest snapshot first. */
    struct group_table tables[COUNTER_MOST_SNAPSHOTS];
};
void loaded_past_close(struct loaded_past *p);

struct followed_counts {
    const struct data_cfg *data;
    struct arena arena;
    uint64_t *definitions; /* [data->n_counters] a hash of each counter's settings */
    /* [data->n_counters] The hash of the settings (counter_definition()) under which each counter's loaded states
     * were stored. If the user has changed a counter in a way that keeps its states, this differs from `definitions`
     * until the counter has counted its next delivery. */
    uint64_t *loaded_definitions;
    struct loaded_past *pasts; /* [data->n_counters] each counter's states from earlier runs */
    struct followed_layer committed, ended, current;
    /* How many bytes of the current pass's recorded rows the layer `ended` has counted, but not yet committed. */
    size_t ended_bytes;
    bool is_accepting;   /* the pass being committed was set aside by the guard, and is accepted late */
    double said_full;    /* clock_seconds() at the last notice that memory is full */
    struct buffer saved; /* the copy of the committed groups that followed_counts_save() gives out */

    /* The counter values of the delivery that is being read. `moments` numbers its distinct pairs of group key and
     * time, and `values` has the value for each. */
    struct key_set moments;
    struct counted_value *values; /* [moments.n] the value for each pair of group and time */
    size_t max_values;
    struct buffer items;
};

/* The kinds of counter state that one group, such as a user, can have at once. ROLE_OWN is the normal state.
 * ROLE_PARKED is the state from before the log jumped back in time, kept in case it jumps forward again
 * (wrong_times.c). Each _ERA role serves old rows that one earlier run has already counted, if they are read again
 * (eras.c). Each state is stored under its own key and group_record.owner. */
enum state_role { ROLE_OWN, ROLE_PARKED, ROLE_FIRST_ERA, ROLE_SECOND_ERA };
enum { OWNERS_PER_COUNTER = ROLE_FIRST_ERA + COUNTER_MOST_SNAPSHOTS };

static inline size_t followed_owner(size_t counter, enum state_role role)
{
    return counter * OWNERS_PER_COUNTER + role;
}

static inline size_t followed_counter_of(const struct group_record *r)
{
    return r->owner / OWNERS_PER_COUNTER;
}

static inline enum state_role followed_role_of(const struct group_record *r)
{
    return r->owner % OWNERS_PER_COUNTER;
}

static inline uint64_t followed_key_in(enum state_role role, uint64_t key)
{
    static const uint64_t masks[OWNERS_PER_COUNTER] = {0, UINT64_MAX, 0x5555555555555555, 0xaaaaaaaaaaaaaaaa};
    return key ^ masks[role];
}

static inline uint64_t followed_group_of(const struct group_record *r)
{
    return followed_key_in(followed_role_of(r), r->key);
}

/* One counter, with the layer of group states that is being updated: the committed one, that of deliveries read but
 * not yet committed, or that of the current delivery. */
struct counting {
    const struct counter_cfg *cfg;
    size_t counter;
    struct followed_layer *layer;
};

/* Returns the state of the counter x for the group `key`, such as a user; `role` is usually ROLE_OWN. The newest
 * state wins: x.layer is searched first, and then the older layers below it. The result is empty if the group has no
 * state, and is valid until x.layer changes. */
struct text counting_find(struct counting x, uint64_t key, enum state_role role);
/* Sets a group's counter state of this kind (`role`) in x.layer. An empty state removes it. */
enum status counting_put(struct counting x, uint64_t key, enum state_role role, struct text state,
                         struct error *err) MUST_USE;

/* ---- wrong_times.c ---- */

/* Returns the time span of a set of rows, ignoring outlying times. */
struct time_span followed_period(struct text set);
/* Adapts the states of a delivery's groups to jumps in the log's time. A state whose times now lie in the future is
 * shifted back. A state that was kept aside at an earlier jump is restored once the log reaches its time again. Call
 * it before followed_advance(). */
enum status followed_follow_jumps(struct counting x, struct text set, struct time_span period,
                                  struct error *err) MUST_USE;
/* Advances a counter's clock by a delivery whose rows span `period`. Returns the time up to which events may now be
 * added to their groups' totals. That is the end of the period, unless the period lies so far ahead that its times
 * are probably wrong; it is then the clock's time. */
double followed_advance(struct counter_times *t, struct time_span period);

/* ---- eras.c ---- */

/* Whether the counter with the times `t` has passed the last row that earlier runs have counted. It then no longer
 * needs the states that those runs have stored (data.counter_past). */
bool followed_is_beyond_past(const struct followed_counts *c, const struct counter_times *t);

/* A delivery's rows for one counter, split by which of their group's states they use (enum state_role). Usually all
 * rows use the normal state, and are in sets[ROLE_OWN]. Only old rows that an earlier run has counted use another. A
 * zeroed struct is empty. */
struct divided_set {
    struct text sets[OWNERS_PER_COUNTER];
    struct buffer room[OWNERS_PER_COUNTER];
    struct counter_first_events first; /* the log's first events so far, from which `prior: auto` is estimated */
};
void divided_set_close(struct divided_set *d);
/* Splits a delivery's rows for one counter into new rows, and old rows that an earlier run has already counted,
 * since they use different states (enum state_role). Events that the earlier runs' stored states (data.counter_past)
 * already include are dropped, so they do not count twice. The first call for a counter loads those states. The
 * result may point into `set`. */
enum status followed_divide(struct followed_counts *c, struct counting x, struct text set, struct divided_set *out,
                            struct error *err) MUST_USE;

/* ---- groups.c ---- */

/* Forgets groups whose states have expired, and the least recently seen ones while memory is over its limit. Call it
 * after committing n_rows rows, which sets how many groups are checked for expiry. */
enum status followed_forget(struct followed_counts *c, uint64_t n_rows, struct error *err) MUST_USE;

/* ---- stored.c ---- */

/* Whether the head of saved counts begins with this mark of a format, which has seven letters. */
bool followed_has_mark(struct text head, const char *mark);
/* Loads saved counts whose head has a mark. They have up to n_roles states for each group. */
enum status followed_load_log(struct followed_counts *c, struct text head, struct text groups, size_t n_roles,
                              struct error *err) MUST_USE;

/* ---- the blocks of changes ---- */

/* The header of one counter's recorded rows of one delivery. The `changes` that a pass commits are a series of such
 * headers, each followed by its rows. */
struct followed_block {
    uint64_t definition;
    uint64_t n_format_1; /* 0, except in format 1 (data/upgrade/counters.h) */
    uint64_t bytes;
    double unused;
};
enum status followed_damaged(struct error *err);

#endif
