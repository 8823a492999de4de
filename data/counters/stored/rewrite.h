/* Makes snapshots without counting rows, in one process: from a followed job's groups, and by erasing ids.
 * Each function appends to `past`, whose blocks get their file
 * from state_writer_close(). */
#ifndef MTPS_DATA_COUNTERS_STORED_REWRITE_H
#define MTPS_DATA_COUNTERS_STORED_REWRITE_H

#include "data/counters/stored/state_files.h"

/* Appends a group, or the prior, to a list of groups. */
void counter_groups_add(struct buffer *groups, uint64_t key, struct text state);
/* Writes a list from counter_groups_add() as a snapshot. It works out times.folded. */
enum status counter_past_of_groups(const struct counter_cfg *cfg, struct snapshot_times times, struct text groups,
                                   struct state_writer *writer, struct buffer *past, struct error *err) MUST_USE;

struct past_erasure {
    const struct data_cfg *data;
    struct text snapshots;
    const struct state_files *files;
    struct erased_parts ids;
};
/* Writes the snapshots of the counters of `data`, without the groups in which an `of` that is just this
 * column has one of the values. The other groups pass through counter_state_erase(). */
enum status counter_past_erase(const struct past_erasure *e, struct state_writer *writer, struct buffer *past,
                               struct error *err) MUST_USE;

#endif
