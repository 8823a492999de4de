/* What all steps of counting a finished log share: the counters, their families and the memory. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PLAN_H
#define MTPS_DATA_COUNTERS_FINISHED_PLAN_H

#include "common/base/mem.h"
#include "data/counters/arithmetic/rows.h"
#include "data/counters/snapshots.h"

struct planned_family {
    struct counter_family family;
    size_t first; /* its counters are the plan's from this one on */
    size_t n_lists;
    /* The states that a hot start has brought. A counter with such states is alone in its family. */
    struct counter_snapshots snapshots;
};

/* The plan's counters are those that were asked for, in the order of their families. */
struct counter_plan {
    const struct data_cfg *data;
    struct arena arena;
    size_t n;
    const struct counter_cfg **counters; /* [n] */
    size_t *which;                       /* [n] the index of each in data->counters */
    size_t *asked;                       /* [n] and among those that were asked for */
    struct planned_family *families;
    size_t n_families;
    const char *dir;     /* for temporary files */
    struct text columns; /* of the rows' fingerprints; at first those of the past */
};
/* which[n] are indices into data->counters, which go on from the snapshots in `past`. Close the
 * plan even if this fails. */
enum status counter_plan_open(const struct data_cfg *data, const size_t *which, size_t n,
                              struct text past, struct counter_plan *out,
                              struct error *err) MUST_USE;
void counter_plan_close(struct counter_plan *plan);

/* The shares of data.join_memory, in 16ths. */
enum counter_memory {
    MEMORY_OF_RECORDS = 4, /* of the rows whose groups this member has */
    MEMORY_OF_PIECES = 4,  /* the records that are being worked on */
    MEMORY_OF_VALUES = 4,  /* of the rows that this member has read */
    MEMORY_OF_ITEMS = 2,   /* the ids that their lists share */
    MEMORY_OF_LINES = 1,   /* the numbers of their lines */
    MEMORY_OF_MESSAGES = 1
};
static inline uint64_t counter_memory(const struct counter_plan *plan,
                                      enum counter_memory share)
{
    return plan->data->join_memory / 16 * share;
}

/* A message exists in the buffers of its sender, of the transport and of its receiver. */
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
