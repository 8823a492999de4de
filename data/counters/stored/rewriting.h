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
/* Whether a group's stored counter state lacks the hashes of its `of` values, from which its key is normally
 * computed. The group must then be written under its key instead of those hashes. */
bool rewriting_lacks_parts(const struct counter_cfg *cfg, uint64_t key, struct text state);
/* Adds the counter state of one group, such as a user, for writing. For the events that the state stores one by one,
 * the fingerprints of their rows are looked up in `marks`, which is sorted. */
enum status rewriting_add(struct rewriting *g, uint64_t key, struct text state, struct text marks,
                          struct error *err) MUST_USE;
/* Writes the counter states of the groups from rewriting_add() to the file, sorted by the groups' hashes. */
enum status rewriting_write(struct rewriting *g, struct error *err) MUST_USE;
/* Finishes writing a counter's states, and returns `st`, the caller's status so far. If that is ST_OK, it appends to
 * `past` a record (struct counter_snapshot) by which the written states can be found again. */
enum status rewriting_close(struct rewriting *g, enum status st, struct buffer *past) MUST_USE;

#endif
