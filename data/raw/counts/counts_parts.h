/* What the files of the counts (counts.h) share.
 *
 *   counts.c          deliveries: their values, their changes, committing
 *   counts_time.c     each counter's clock, and groups whose time was wrong
 *   counts_past.c     going on from the states of an earlier run
 *   counts_groups.c   forgetting, visiting and erasing the committed groups
 *   counts_stored.c   saving and loading
 *
 * Groups lie in three *layers*, and the highest one that has a key decides. The lowest has what is
 * committed, the next the deliveries that have ended since, and the top one the delivery that is
 * being read. A delivery is counted by the same steps in any layer. */
#ifndef MTPS_DATA_RAW_COUNTS_COUNTS_PARTS_H
#define MTPS_DATA_RAW_COUNTS_COUNTS_PARTS_H

#include "common/base/log_clock.h"
#include "common/base/mem.h"
#include "data/raw/counts/counts.h"
#include "data/raw/counts/group_log.h"

/* What time it is for one counter, by its own `time`. Checkpoints store it. */
struct counter_times {
    struct log_clock clock;
    double folded;  /* no group has folded an event after this time; NaN at first */
    double present; /* both the clock and the last delivery have reached it; or NaN */
    double until;   /* of counts_until() */
    uint32_t has_parked;
    uint32_t era; /* 1 + the index of the snapshot that it went on from; 0: none */
};

struct counts_layer {
    struct group_log groups;
    struct counter_times *times; /* [data->n_counters] */
    const struct counts_layer *below;
};

/* The value of the rows of one key and time. */
struct counted_value {
    union {
        double number;
        size_t first; /* of a list's items, in counts.items */
    };
    uint32_t n_items, item_bytes;
};

/* The pending events of the snapshot that a counter has gone on from, once they are needed. */
struct earlier_events {
    uint32_t era;   /* as in struct counter_times */
    bool has_marks; /* the identities are for rows with fingerprints */
    struct key_set identities;
};

struct counts {
    const struct data_cfg *data;
    struct arena arena;
    uint64_t *definitions; /* [data->n_counters] */
    struct counts_layer committed, ended, current;
    size_t ended_bytes;  /* of the changes that `ended` has */
    bool is_accepting;   /* counts_commit_accepted() is at work */
    double said_full;    /* by clock_seconds() */
    struct buffer saved; /* a copy of the committed groups */

    struct earlier_events *earlier; /* [data->n_counters] */
    struct buffer new_rows;         /* a set without the events of the earlier run */

    /* Of the delivery that is being read. */
    struct key_set moments;
    struct counted_value *values; /* [moments.n] */
    size_t max_values;
    struct buffer items;
};

/* A group may have a second, *parked* state (counts_time.c). It has a key and an owner of its own. */
enum { OWNERS_PER_COUNTER = 2 };

static inline size_t counts_owner(size_t counter, bool is_parked)
{
    return counter * OWNERS_PER_COUNTER + is_parked;
}

static inline size_t counts_counter_of(const struct group_record *r)
{
    return r->owner / OWNERS_PER_COUNTER;
}

static inline bool counts_is_parked(const struct group_record *r)
{
    return r->owner % OWNERS_PER_COUNTER;
}

/* It also leads back from the parked key to the group's. */
static inline uint64_t counts_parked_key(uint64_t key)
{
    return ~key;
}

/* One counter in the layer that is being changed. */
struct counting {
    const struct counter_cfg *cfg;
    size_t counter;
    struct counts_layer *layer;
};

/* A group's state, which is valid until the layer changes. It is empty if there is none. */
struct text counting_find(struct counting x, uint64_t key, bool is_parked);
/* An empty state removes it. */
enum status counting_put(struct counting x, uint64_t key, bool is_parked,
                         struct text state, struct error *err) MUST_USE;

/* ---- counts_time.c ---- */

/* The period of a set's rows, without wrong times. */
struct time_span counts_period(struct text set);
/* Brings the groups of a delivery to its side of any jump in time. It precedes counts_advance(). */
enum status counts_follow_jumps(struct counting x, struct text set,
                                struct time_span period, struct error *err) MUST_USE;
/* Tells the clock of a delivery, and gives the horizon up to which its events may be folded. */
double counts_advance(struct counter_times *t, struct time_span period);

/* ---- counts_past.c ---- */

/* Comes before a set is counted. A counter's first set gives it the states of data.counter_past.
 * *set loses the events that those have already, and is valid until the next call. */
enum status counts_join_past(struct counts *c, struct counting x, struct text *set,
                             struct error *err) MUST_USE;

/* ---- counts_groups.c ---- */

/* Forgets groups after so many rows have been committed. */
enum status counts_forget(struct counts *c, uint64_t n_rows, struct error *err) MUST_USE;

/* ---- the blocks of changes ---- */

/* Changes are a series of blocks, one for each delivery and counter. Release 0.3.0 also saved its
 * groups in blocks. */
struct counts_block {
    uint64_t definition;
    uint64_t
        n_released; /* items in the form of 0.3.0; if it is 0, `bytes` of a set follow */
    uint64_t bytes;
    double unused;
};
typedef enum status counts_block_reader(struct counts *c, struct counting x,
                                        bool is_released, struct text contents,
                                        struct error *err);
/* Reads the blocks of the counters that are configured, for this layer. */
enum status counts_read_blocks(struct counts *c, struct counts_layer *layer,
                               struct text blocks, size_t released_size,
                               counts_block_reader *read, struct error *err) MUST_USE;
enum status counts_damaged(struct error *err);

#endif
