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
    double folded;  /* no group has folded an event after this time; NaN at first */
    double present; /* a time that both the clock and the last delivery have reached; or NaN */
    double until;   /* the result of followed_counts_until() */
    uint32_t has_parked;
    uint32_t era; /* the number of snapshots that the counter goes on from */
};

struct followed_layer {
    struct group_log groups;
    struct counter_times *times; /* [data->n_counters] */
    const struct followed_layer *below;
};

/* The value of the rows of one key and time. */
struct counted_value {
    union {
        double number;
        size_t first; /* the offset of a list's items in counts.items */
    };
    uint32_t n_items, item_bytes;
};

/* The groups of a counter's snapshots, while it has not passed their rows. */
struct loaded_past {
    const struct counter_cfg *cfg;                     /* NULL: the groups are not loaded */
    struct group_table tables[COUNTER_MOST_SNAPSHOTS]; /* the oldest last */
};
void loaded_past_close(struct loaded_past *p);

struct followed_counts {
    const struct data_cfg *data;
    struct arena arena;
    uint64_t *definitions; /* [data->n_counters] */
    /* [data->n_counters] The definitions under which the groups are loaded. One that differs is reset after the
     * counter's first delivery. */
    uint64_t *loaded_definitions;
    struct loaded_past *pasts; /* [data->n_counters] */
    struct followed_layer committed, ended, current;
    size_t ended_bytes;  /* the bytes of changes that `ended` has */
    bool is_accepting;   /* followed_counts_commit_accepted() is at work */
    double said_full;    /* clock_seconds() at the last notice that memory is full */
    struct buffer saved; /* a copy of the committed groups */

    /* The distinct keys and times of the delivery that is being read, and their values. */
    struct key_set moments;
    struct counted_value *values; /* [moments.n] */
    size_t max_values;
    struct buffer items;
};

/* Beside its own state, a group may have a parked one (wrong_times.c), and one for each earlier era
 * whose rows are being read again (eras.c). Each has a key and an owner of its own. */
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

/* One counter in the layer that is being changed. */
struct counting {
    const struct counter_cfg *cfg;
    size_t counter;
    struct followed_layer *layer;
};

/* A group's state, which is valid until the layer changes. It is empty if there is none. */
struct text counting_find(struct counting x, uint64_t key, enum state_role role);
/* Sets a group's state in the layer. An empty state removes it. */
enum status counting_put(struct counting x, uint64_t key, enum state_role role, struct text state,
                         struct error *err) MUST_USE;

/* ---- wrong_times.c ---- */

/* The period of a set's rows, without wrong times. */
struct time_span followed_period(struct text set);
/* Brings the groups of a delivery to its side of any jump in time. It precedes followed_advance(). */
enum status followed_follow_jumps(struct counting x, struct text set, struct time_span period,
                                  struct error *err) MUST_USE;
/* Tells the clock of a delivery, and gives the horizon up to which its events may be folded. */
double followed_advance(struct counter_times *t, struct time_span period);

/* ---- eras.c ---- */

/* Whether the counter has passed all rows of data.counter_past. */
bool followed_is_beyond_past(const struct followed_counts *c, const struct counter_times *t);

/* A set, divided among the states that take its rows. A zeroed struct is empty. */
struct divided_set {
    struct text sets[OWNERS_PER_COUNTER];
    struct buffer room[OWNERS_PER_COUNTER];
    struct counter_first_events first; /* the prior's events, with those that the set adds */
};
void divided_set_close(struct divided_set *d);
/* Divides a set of rows among the states that take them, before it is counted. A counter's first set gives it the
 * states of data.counter_past. The result lacks the events that those have already, and may point into the set. */
enum status followed_divide(struct followed_counts *c, struct counting x, struct text set, struct divided_set *out,
                            struct error *err) MUST_USE;

/* ---- groups.c ---- */

/* Forgets groups after so many rows have been committed. */
enum status followed_forget(struct followed_counts *c, uint64_t n_rows, struct error *err) MUST_USE;

/* ---- the blocks of changes ---- */

/* The head of a block of changes. Changes have one block for each delivery and counter. */
struct followed_block {
    uint64_t definition;
    uint64_t n_released; /* items for common/upgrade; if it is 0, `bytes` of a set follow */
    uint64_t bytes;
    double unused;
};
typedef enum status followed_block_reader(struct followed_counts *c, struct counting x, bool is_released,
                                          struct text contents, struct error *err);
/* Reads the blocks of the counters that are configured, for this layer. */
enum status followed_read_blocks(struct followed_counts *c, struct followed_layer *layer, struct text blocks,
                                 size_t released_size, followed_block_reader *read, struct error *err) MUST_USE;
enum status followed_damaged(struct error *err);

#endif
