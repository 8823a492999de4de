/* Writes files of counter states without counting any rows, in a single process. The states come either from a
 * followed job's memory, or from stored states from which ids are erased. Each function appends a description of
 * what it has written (a snapshot) to the buffer `past`. state_writer_close() later adds to each description the
 * file that holds its states. */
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
/* Writes the stored states of the counters in e->data again, without the ids that `mtps forget` erases. If a counter
 * is grouped by the erased column, such as user_id, the states of those ids are dropped whole. All other states go
 * through counter_state_erase(), which removes the ids from them. */
enum status counter_past_erase(const struct past_erasure *e, struct state_writer *writer, struct buffer *past,
                               struct error *err) MUST_USE;

#endif
