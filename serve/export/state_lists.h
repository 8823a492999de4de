/* The states of counters on their way into a bundle. They arrive in any order, from a finished log,
 * a checkpoint or a running job, and are copied. A list takes the bytes of its states and 16 more
 * for each group. One thread at a time uses it. */
#ifndef MTPS_SERVE_EXPORT_STATE_LISTS_H
#define MTPS_SERVE_EXPORT_STATE_LISTS_H

#include "serve/export/packed_write.h"
#include "serve/export/table_write.h"
#include "data/counters/finished/spool.h"
#include "serve/infer/counter_states.h"

struct state_lists {
    size_t n;           /* the number of counters; they are in the order of row_shape.counters */
    struct spool spool; /* the states, in 2^bits bins for each counter, in the order of the bundle */
    unsigned bits;
    struct state_size *sizes;     /* [n] */
    double until;                 /* the time of the latest row that the states have taken in */
    struct packed_source *packed; /* states to write in the compact form (packed_states.h), not from the lists */
};

/* Makes an empty list for each counter. Close the result also after a failure. A zeroed struct is closed already. */
enum status state_lists_open(size_t n_counters, struct state_lists *out, struct error *err) MUST_USE;
/* Limits the lists' memory; call it before any state is added. The excess goes to a temporary file in `dir`, which
 * is borrowed. */
void state_lists_limit(struct state_lists *l, uint64_t memory, const char *dir);
void state_lists_close(struct state_lists *l);

/* Adds a counter's state for the group with this key. A key may be added once. An empty state says that the group
 * has none any more. */
enum status state_lists_add(struct state_lists *l, size_t counter, uint64_t key, struct text state,
                            struct error *err) MUST_USE;
/* Turns one counter's list of states into a delta: it keeps only the groups whose states differ from those in
 * `base`, the earlier version's, and marks the groups that are gone. */
enum status state_lists_subtract(struct state_lists *l, size_t counter, const struct counter_states *base,
                                 struct error *err) MUST_USE;
uint64_t state_lists_groups(const struct state_lists *l);

/* Returns the source from which table_write.h streams these counter states into a file. The lists are sorted during
 * the writing. */
struct state_source state_lists_source(struct state_lists *l);

#endif
