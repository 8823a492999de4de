/* What all steps of counting a finished log share: the counters, their families and the memory. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PLAN_H
#define MTPS_DATA_COUNTERS_FINISHED_PLAN_H

#include "common/base/mem.h"
#include "data/counters/arithmetic/rows.h"
#include "data/counters/finished/spool.h"
#include "data/counters/snapshots.h"

struct planned_family {
    struct counter_family family;
    size_t first; /* the plan's index of the family's first counter */
    size_t n_lists;
    /* has_snapshots: all of the family's counters go on from snapshots; otherwise none does. */
    bool has_snapshots, is_by_key;
    double end;   /* the latest counter_snapshot_end() of its snapshots; an *old* row is no later */
    size_t alone; /* the index of the family that has just its first counter; the others follow */
};

/* The counters that were asked for, in the order of their families. */
struct counter_plan {
    const struct data_cfg *data;
    struct arena arena;
    size_t n;
    const struct counter_cfg **counters; /* [n] */
    size_t *which;                       /* [n] the index of each planned counter in data->counters */
    size_t *asked;                       /* [n] the index of each among those that were asked for */
    struct counter_snapshots *snapshots; /* [n] */
    /* [n] The counters' snapshots by age, the newest first. One that a counter lacks is empty. */
    struct counter_snapshot *by_age[COUNTER_MOST_SNAPSHOTS];
    /* Groups with old rows are worked on counter by counter, so families of one counter follow the real ones. */
    struct planned_family *families; /* [n_with_alone] */
    size_t n_families, n_with_alone;
    const char *dir;     /* the folder for temporary files that this host's disk cannot take */
    struct text columns; /* the columns of the rows' fingerprints; at first those of the past */
};
/* Plans the counting of which[n], which are indices into data->counters, and go on from the snapshots in `past`.
 * Close the plan even if this fails. */
enum status counter_plan_open(const struct data_cfg *data, const size_t *which, size_t n, struct text past,
                              struct counter_plan *out, struct error *err) MUST_USE;
void counter_plan_close(struct counter_plan *plan);

static inline const struct counter_snapshot *counter_plan_newest(const struct counter_plan *plan, size_t i)
{
    return &plan->by_age[0][i];
}

/* The shares of data.join_memory, in 16ths. */
enum counter_memory {
    MEMORY_OF_RECORDS = 4, /* the records of the rows whose groups this member has */
    MEMORY_OF_PIECES = 4,  /* the records and states that are being worked on */
    MEMORY_OF_VALUES = 4,  /* the values of the rows that this member has read */
    MEMORY_OF_ITEMS = 2,   /* the ids that the rows' lists share */
    MEMORY_OF_LINES = 1,   /* the line numbers of the rows */
    MEMORY_OF_MESSAGES = 1
};
static inline uint64_t counter_memory(const struct counter_plan *plan, enum counter_memory share)
{
    return plan->data->join_memory / 16 * share;
}

/* An empty spool of records. */
static inline struct spool counter_spool(const struct counter_plan *plan, uint64_t memory)
{
    return (struct spool){.memory = memory, .dir = plan->dir, .has_records = true};
}

/* Returns the bytes of one round of messages. A message exists four times: in the buffers of its sender, of the
 * transport and of its receiver, and in the inbox. */
static inline uint64_t counter_round_bytes(const struct counter_plan *plan)
{
    return counter_memory(plan, MEMORY_OF_MESSAGES) / 4;
}

/* The tag of a record names the member that has read the row, and the row's index there. */
enum { COUNTER_TAG_ROW_BITS = 44 };
static inline uint64_t counter_tag(size_t member, uint64_t row)
{
    return (uint64_t)member << COUNTER_TAG_ROW_BITS | row;
}

#endif
