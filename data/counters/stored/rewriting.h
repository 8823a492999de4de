/* Writes one snapshot of one counter, for the functions of rewrite.h. */
#ifndef MTPS_DATA_COUNTERS_STORED_REWRITING_H
#define MTPS_DATA_COUNTERS_STORED_REWRITING_H

#include "data/counters/stored/draft.h"

struct rewriting {
    const struct counter_cfg *cfg;
    uint64_t seed;
    struct snapshot_draft draft;
    struct group_table table;
    struct buffer marks, found_marks, state;
};

/* Begins a new snapshot with the times, the prior, the columns and the kind of names of `like`. */
enum status rewriting_open(struct rewriting *g, const struct counter_snapshot *like, struct state_writer *writer,
                           struct error *err) MUST_USE;
/* Whether the parts in a state do not give its key. */
bool rewriting_lacks_parts(const struct counter_cfg *cfg, uint64_t key, struct text state);
/* Adds a group that is known by its key, with those of the sorted `marks` that belong to it. */
enum status rewriting_add(struct rewriting *g, uint64_t key, struct text state, struct text marks,
                          struct error *err) MUST_USE;
/* Writes the added groups. */
enum status rewriting_write(struct rewriting *g, struct error *err) MUST_USE;
/* Appends the snapshot to `past` if `st` is ST_OK, and returns `st`. */
enum status rewriting_close(struct rewriting *g, enum status st, struct buffer *past) MUST_USE;

#endif
