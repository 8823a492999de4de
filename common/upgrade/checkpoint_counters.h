/* The reader of checkpoints: it converts the counters' states of earlier releases. */
#ifndef MTPS_UPGRADE_CHECKPOINT_COUNTERS_H
#define MTPS_UPGRADE_CHECKPOINT_COUNTERS_H

#include "data/counters/arithmetic/state.h"
#include "data/counters/stored/state_files.h"

/* ---- a followed job of release 0.3.0 ---- */

/* A group as the checkpoints of release 0.3.0 store it. */
struct counter_released {
    uint64_t n;
    double last, value;
};
/* Appends the state of a group of release 0.3.0. The counter is plain. The parts of the key are not known, so such a
 * group with several `of` has no part until it gets a row. */
void upgrade_counter_state(const struct counter_cfg *cfg, struct counter_released group, struct buffer *out);

struct followed_counts;
/* Loads a followed job's groups of release 0.3.0, which are all in the head. */
enum status upgrade_load_counts(struct followed_counts *c, struct text head, struct error *err) MUST_USE;

/* A row in the changes of release 0.3.0. Those of a block are in the order of time. */
struct released_row {
    uint64_t key;
    double time;
};

struct counting;
/* Counts a block of rows of release 0.3.0. */
enum status upgrade_count_changes(struct counting x, struct text rows, struct error *err) MUST_USE;

/* ---- releases up to 0.7.0 ---- */

/* A checkpoint's snapshots from before and after its training files, with all states among their bytes. */
struct released_past {
    const struct data_cfg *data; /* the settings of the checkpoint */
    struct text arrays[2];
};
/* Converts the snapshots in one of the two untrusted arrays. ST_DATA if either is malformed. */
enum status upgrade_counter_past(const struct released_past *released, size_t array, struct state_writer *writer,
                                 struct buffer *past, struct error *err) MUST_USE;

#endif
