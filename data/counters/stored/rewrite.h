/* Writes stored counter states without counting rows, in one process: from a followed job's groups, and by erasing
 * ids. Each function appends its snapshots to `past`. state_writer_close() then fills in which file has their
 * blocks. */
#ifndef MTPS_DATA_COUNTERS_STORED_REWRITE_H
#define MTPS_DATA_COUNTERS_STORED_REWRITE_H

#include "data/counters/stored/state_files.h"

/* Appends the key and state of a group, or of a prior, to the list that counter_past_of_groups() takes. */
void counter_groups_add(struct buffer *groups, uint64_t key, struct text state);
/* Writes the groups listed by counter_groups_add() as one counter's stored states, and appends their snapshot to
 * `past`. It computes times.folded. */
enum status counter_past_of_groups(const struct counter_cfg *cfg, struct snapshot_times times, struct text groups,
                                   struct state_writer *writer, struct buffer *past, struct error *err) MUST_USE;

struct past_erasure {
    const struct data_cfg *data;
    struct text snapshots;
    const struct state_files *files;
    struct erased_parts ids;
};
/* Rewrites the stored states of the counters of e->data without the erased ids. If a counter is grouped by an erased
 * id's column, such as user_id, that id's groups are dropped. The other groups pass through counter_state_erase(). */
enum status counter_past_erase(const struct past_erasure *e, struct state_writer *writer, struct buffer *past,
                               struct error *err) MUST_USE;

#endif
