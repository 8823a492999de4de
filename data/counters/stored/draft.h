/* Writes one thread's share of the new stored states of a family of counters. counter_past_unite() joins the shares
 * of all threads. */
#ifndef MTPS_DATA_COUNTERS_STORED_DRAFT_H
#define MTPS_DATA_COUNTERS_STORED_DRAFT_H

#include "data/counters/stored/group_table.h"

struct drafted_counter {
    struct counter_snapshot snapshot; /* describes the written states; the caller sets times, columns and is_by_key */
    double old_until;                 /* n_old counts the events up to this time; the caller may set it */
    uint64_t n_old; /* how many events up to the time old_until are stored one by one, not as totals */
    struct key_set period_keys;
    struct snapshot_period *periods; /* [period_keys.n] for each ten minutes, the events stored one by one */
    size_t max_periods;
};

struct snapshot_draft {
    struct counter_family family;
    struct state_writer *writer;
    struct drafted_counter *counters; /* [family.n] */
    struct snapshot_block block;      /* the block of the state file that is being filled */
    struct buffer bytes, blocks, group;
};
/* Begins one thread's share of the new stored states of counters that have the same groups. Close the draft even if
 * this fails. A zeroed one is closed already. */
enum status snapshot_draft_open(struct counter_family family, struct state_writer *writer, struct snapshot_draft *out,
                                struct error *err) MUST_USE;
void snapshot_draft_close(struct snapshot_draft *d);
/* Writes a group of the table with its counters' states[family.n], unless all are empty. Until
 * snapshot_draft_end_range(), groups must come in the order of their hashes. */
enum status snapshot_draft_add(struct snapshot_draft *d, const struct group_table *t, size_t group,
                               const struct marked_state *states, struct error *err) MUST_USE;
/* Writes a group as snapshot_draft_add() does, but takes its states in encoded form, which saves encoding them
 * again. */
enum status snapshot_draft_add_coded(struct snapshot_draft *d, const struct coded_group *group,
                                     const struct marked_state *states, struct error *err) MUST_USE;
enum status snapshot_draft_end_range(struct snapshot_draft *d, struct error *err) MUST_USE;
/* Appends, for each counter, a snapshot that describes the states which this thread has written. The buffer
 * remembers a failure. */
void snapshot_draft_finish(const struct snapshot_draft *d, struct buffer *parts);

#endif
