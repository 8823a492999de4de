/* Writes the stored states of all groups of one counter to a file, for the functions of rewrite.h. */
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

/* Begins to write one counter's stored states. Their description (times, prior, fingerprinted columns and is_by_key)
 * is copied from `like`. */
enum status rewriting_open(struct rewriting *g, const struct counter_snapshot *like, struct state_writer *writer,
                           struct error *err) MUST_USE;
/* Whether a group's key cannot be recomputed from the hashes of the `of` values that its state holds. Such a group
 * must be stored under its key, and not under those hashes. */
bool rewriting_lacks_parts(const struct counter_cfg *cfg, uint64_t key, struct text state);
/* Adds a group by its key, with its state. The row fingerprints of its pending events are looked up in the sorted
 * `marks`. */
enum status rewriting_add(struct rewriting *g, uint64_t key, struct text state, struct text marks,
                          struct error *err) MUST_USE;
/* Writes the added groups. */
enum status rewriting_write(struct rewriting *g, struct error *err) MUST_USE;
/* Ends the writing and returns `st`. If that is ST_OK, it appends the description of the written counter states (a
 * snapshot) to `past`. */
enum status rewriting_close(struct rewriting *g, enum status st, struct buffer *past) MUST_USE;

#endif
