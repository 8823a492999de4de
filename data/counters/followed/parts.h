/* Internal declarations of a followed job's counters (followed_counts.h), which these files implement:
 *
 *   followed_counts.c   deliveries: their values, their changes, committing
 *   wrong_times.c       each counter's clock, and groups whose time was wrong
 *   eras.c              going on from the states of an earlier run
 *   groups.c            forgetting, visiting and erasing the committed groups
 *   stored.c            saving and loading
 *
 * The groups' states lie in three *layers*, and a lookup takes the highest one that has the group. The lowest
 * has what is committed, the next the deliveries that have been read since, and the top one the delivery that is
 * being read. A delivery is counted by the same steps in any layer. */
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
    double folded;  /* the latest time up to which any group's events were added to its totals; NaN at first */
    double present; /* a safe "now" for expiry: both the clock and the last delivery have reached it; or NaN */
    double until;   /* the time of the latest counted row, ignoring wrong times; NaN if there is none */
    uint32_t has_parked;
    uint32_t era; /* how many earlier runs' stored states the counter continues from */
};

struct followed_layer {
    struct group_log groups;
    struct counter_times *times; /* [data->n_counters] */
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
    const struct counter_cfg *cfg;                     /* the counter; NULL while its states are not loaded */
    struct group_table tables[COUNTER_MOST_SNAPSHOTS]; /* the groups of each snapshot, the oldest snapshot last */
};
void loaded_past_close(struct loaded_past *p);

struct followed_counts {
    const struct data_cfg *data;
    struct arena arena;
    uint64_t *definitions; /* [data->n_counters] a hash of each counter's settings */
    /* [data->n_counters] The hash of each counter's settings (counter_definition()) at the time when its groups were
     * stored. It differs from `definitions` if the counter was changed but keeps its old states, until its first
     * delivery has been counted. */
    uint64_t *loaded_definitions;
    struct loaded_past *pasts; /* [data->n_counters] */
    struct followed_layer committed, ended, current;
    size_t ended_bytes;  /* bytes of the pass's recorded rows that are counted in the uncommitted layer `ended` */
    bool is_accepting;   /* followed_counts_commit_accepted() is at work */
    double said_full;    /* clock_seconds() at the last notice that memory is full */
    struct buffer saved; /* the copy of the committed groups that followed_counts_save() gives out */

    /* The counter values of the delivery that is being read. `moments` numbers its distinct pairs of group key and
     * time, and `values` has the value for each. */
    struct key_set moments;
    struct counted_value *values; /* [moments.n] */
    size_t max_values;
    struct buffer items;
};

/* The kinds of counter state that one group can have. ROLE_OWN is the normal one. ROLE_PARKED is kept aside when the
 * log jumps back in time (wrong_times.c). The others serve rows that an earlier run has counted and that are read
 * again, one for each such run (eras.c). Each is stored under its own key and group_record.owner. */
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

/* Returns a group's counter state of this kind (`role`), from x.layer or else the layers below. It is empty if there
 * is none, and valid until x.layer changes. */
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
/* Advances a counter's clock over a delivery's time span. Returns the time up to which events may be folded into the
 * groups' totals: the end of the span, or the clock's time if the span lies too far ahead to be believed. */
double followed_advance(struct counter_times *t, struct time_span period);

/* ---- eras.c ---- */

/* Whether the log has moved past the last row that earlier runs have counted (data.counter_past), so that the
 * counter no longer needs their stored states. */
bool followed_is_beyond_past(const struct followed_counts *c, const struct counter_times *t);

/* A set of rows, split by the kind of group state (enum state_role) from which each row is counted. Usually all are
 * in sets[ROLE_OWN]. A zeroed struct is empty. */
struct divided_set {
    struct text sets[OWNERS_PER_COUNTER];
    struct buffer room[OWNERS_PER_COUNTER];
    struct counter_first_events first; /* the log's first events so far, from which `prior: auto` is estimated */
};
void divided_set_close(struct divided_set *d);
/* Prepares a set of rows for counting, by splitting it by the kind of group state (enum state_role) that each row
 * needs. At a counter's first rows, it also loads the states of earlier runs (data.counter_past). Events that those
 * states have already are dropped. The result may point into `set`. */
enum status followed_divide(struct followed_counts *c, struct counting x, struct text set, struct divided_set *out,
                            struct error *err) MUST_USE;

/* ---- groups.c ---- */

/* Forgets groups whose states have expired, and the least recently seen ones while memory is over its limit. Call it
 * after committing n_rows rows, which sets how many groups are checked for expiry. */
enum status followed_forget(struct followed_counts *c, uint64_t n_rows, struct error *err) MUST_USE;

/* ---- the blocks of changes ---- */

/* The header of one counter's recorded rows of one delivery. The `changes` that a pass commits are a series of such
 * headers, each followed by its rows. */
struct followed_block {
    uint64_t definition;
    uint64_t n_released; /* entries in an old release's format (common/upgrade); if 0, `bytes` of records follow */
    uint64_t bytes;
    double unused;
};
typedef enum status followed_block_reader(struct followed_counts *c, struct counting x, bool is_released,
                                          struct text contents, struct error *err);
/* Goes through the recorded rows of a pass, one block for each delivery and counter, and calls `read` for each block
 * with this layer. Blocks of counters that are no longer configured are skipped. */
enum status followed_read_blocks(struct followed_counts *c, struct followed_layer *layer, struct text blocks,
                                 size_t released_size, followed_block_reader *read, struct error *err) MUST_USE;
enum status followed_damaged(struct error *err);

#endif
