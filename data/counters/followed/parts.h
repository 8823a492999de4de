/* What the files of the counts (followed_counts.h) share.
 *
 *   followed_counts.c   deliveries: their values, their changes, committing
 *   wrong_times.c       each counter's clock, and groups whose time was wrong
 *   eras.c              going on from the states of an earlier run
 *   groups.c            forgetting, visiting and erasing the committed groups
 *   stored.c            saving and loading
 *
 * Groups lie in three *layers*, and the highest one that has a key decides. The lowest has what is
 * committed, the next the deliveries that have ended since, and the top one the delivery that is
 * being read. A delivery is counted by the same steps in any layer. */
#ifndef MTPS_DATA_COUNTERS_FOLLOWED_PARTS_H
#define MTPS_DATA_COUNTERS_FOLLOWED_PARTS_H

#include "common/base/log_clock.h"
#include "common/base/mem.h"
#include "data/counters/followed/followed_counts.h"
#include "data/counters/followed/group_log.h"
#include "data/counters/overlap.h"
#include "data/counters/stored/group_table.h"

/* What time it is for one counter, by its own `time`. Checkpoints store it. */
struct counter_times {
    struct log_clock clock;
    double folded;  /* no group's totals include an event after this time; NaN at first */
    double present; /* a time that both the clock and the last delivery have reached; or NaN */
    double until;   /* the result of followed_counts_until() */
    uint32_t has_parked;
    uint32_t era; /* how many stored snapshots of earlier runs the counter continues from */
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
        size_t first; /* the offset of a list's items in counts.items */
    };
    uint32_t n_items, item_bytes;
};

/* The groups that earlier runs have stored for a counter. They stay loaded until the log has passed those runs'
 * rows. */
struct loaded_past {
    const struct counter_cfg *cfg;                     /* NULL: the groups are not loaded */
    struct group_table tables[COUNTER_MOST_SNAPSHOTS]; /* the groups of each snapshot, the oldest snapshot last */
};
void loaded_past_close(struct loaded_past *p);

struct followed_counts {
    const struct data_cfg *data;
    struct arena arena;
    uint64_t *definitions; /* [data->n_counters] */
    /* [data->n_counters] The counter_definition() under which each counter's stored groups are loaded. One that
     * differs from `definitions` is reset after the counter's first delivery. */
    uint64_t *loaded_definitions;
    struct loaded_past *pasts; /* [data->n_counters] */
    struct followed_layer committed, ended, current;
    size_t ended_bytes;  /* how many bytes of the uncommitted changes have been applied to `ended` */
    bool is_accepting;   /* followed_counts_commit_accepted() is at work */
    double said_full;    /* clock_seconds() at the last notice that memory is full */
    struct buffer saved; /* the copy of the committed groups that followed_counts_save() gives out */

    /* The distinct keys and times of the delivery that is being read, and their values. */
    struct key_set moments;
    struct counted_value *values; /* [moments.n] */
    size_t max_values;
    struct buffer items;
};

/* Which of a group's states a record holds. Beside its own, a group may have a *parked* one, kept aside when the log
 * jumps back in time (wrong_times.c), and one for each earlier run whose rows are being read again (eras.c). Each
 * has its own key and group_record.owner. */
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

/* One counter, and the layer of groups (committed, ended or current) in which it is being updated. */
struct counting {
    const struct counter_cfg *cfg;
    size_t counter;
    struct followed_layer *layer;
};

/* Returns a group's counter state, which is valid until x.layer changes. It is empty if there is none. */
struct text counting_find(struct counting x, uint64_t key, enum state_role role);
/* Sets a group's counter state in x.layer. An empty state removes it. */
enum status counting_put(struct counting x, uint64_t key, enum state_role role, struct text state,
                         struct error *err) MUST_USE;

/* ---- wrong_times.c ---- */

/* Returns the period that a set of rows covers, without stray times. */
struct time_span followed_period(struct text set);
/* Handles jumps in the log's time for the groups of a delivery: it moves states that lie in the future back, and
 * restores those whose time has come again. Call it before followed_advance(). */
enum status followed_follow_jumps(struct counting x, struct text set, struct time_span period,
                                  struct error *err) MUST_USE;
/* Advances a counter's clock by a delivery, and returns the time up to which its events may be folded into the
 * totals. */
double followed_advance(struct counter_times *t, struct time_span period);

/* ---- eras.c ---- */

/* Whether the counter has passed all rows of data.counter_past. */
bool followed_is_beyond_past(const struct followed_counts *c, const struct counter_times *t);

/* A set of rows, divided by which of a group's states counts them (enum state_role). A zeroed struct is empty. */
struct divided_set {
    struct text sets[OWNERS_PER_COUNTER];
    struct buffer room[OWNERS_PER_COUNTER];
    struct counter_first_events first; /* the events from which the prior is learnt, with those that the rows add */
};
void divided_set_close(struct divided_set *d);
/* Divides a set of rows by which of a group's states counts them (enum state_role), before it is counted. With its
 * first rows, a counter takes over the states of earlier runs (data.counter_past). The result lacks the events that
 * those have already, and may point into the set. */
enum status followed_divide(struct followed_counts *c, struct counting x, struct text set, struct divided_set *out,
                            struct error *err) MUST_USE;

/* ---- groups.c ---- */

/* Forgets expired groups, and those beyond the memory limit, after n_rows rows have been committed. */
enum status followed_forget(struct followed_counts *c, uint64_t n_rows, struct error *err) MUST_USE;

/* ---- the blocks of changes ---- */

/* The head of the recorded rows of one delivery and counter. The changes of a pass are a series of such blocks. */
struct followed_block {
    uint64_t definition;
    uint64_t n_released; /* items in an old format (common/upgrade); if 0, `bytes` of row records follow */
    uint64_t bytes;
    double unused;
};
typedef enum status followed_block_reader(struct followed_counts *c, struct counting x, bool is_released,
                                          struct text contents, struct error *err);
/* Calls `read` with this layer for each block of a pass's changes whose counter is still configured. */
enum status followed_read_blocks(struct followed_counts *c, struct followed_layer *layer, struct text blocks,
                                 size_t released_size, followed_block_reader *read, struct error *err) MUST_USE;
enum status followed_damaged(struct error *err);

#endif
