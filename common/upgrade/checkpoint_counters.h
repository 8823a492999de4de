/* Converts the states of counters in the checkpoints of earlier releases to today's form. */
#ifndef MTPS_UPGRADE_CHECKPOINT_COUNTERS_H
#define MTPS_UPGRADE_CHECKPOINT_COUNTERS_H

#include "data/counters/arithmetic/state.h"
#include "data/counters/stored/state_files.h"

/* ---- a followed job of release 0.3.0 ---- */

/* A counter's state for one group of rows, as the checkpoints of release 0.3.0 store it. */
struct counter_released {
    uint64_t n;
    double last, value;
};
/* Converts one group's counter state of release 0.3.0 to today's form, and appends it. The counter must pass
 * counter_is_plain(). That release did not store the hashes of the separate `of` values, so a group with several of
 * them lacks those until it gets a row. */
void upgrade_counter_state(const struct counter_cfg *cfg, struct counter_released group, struct buffer *out);

struct followed_counts;
/* Loads a followed job's counters of release 0.3.0. That release stored all groups' states in one array, `head`. */
enum status upgrade_load_counts(struct followed_counts *c, struct text head, struct error *err) MUST_USE;

/* One row in the recorded changes of a counter, as release 0.3.0 stored it. A counter's rows of one delivery are in
 * the order of time. */
struct released_row {
    uint64_t key;
    double time;
};

struct counting;
/* Adds to a counter's states the rows of one delivery, as release 0.3.0 recorded them. `rows` is an array of struct
 * released_row. */
enum status upgrade_count_changes(struct counting x, struct text rows, struct error *err) MUST_USE;

/* ---- releases up to 0.7.0 ---- */

/* The counters' states from before and after a run's training files, as a checkpoint up to release 0.7.0 has them:
 * whole, in two arrays. */
struct released_past {
    const struct data_cfg *data; /* the settings of the checkpoint */
    struct text arrays[2];
};
/* Converts an old checkpoint's counter states to today's form. `array` chooses between those from before and those
 * from after the run's training files. Both are untrusted: ST_DATA if either is malformed. */
enum status upgrade_counter_past(const struct released_past *released, size_t array, struct state_writer *writer,
                                 struct buffer *past, struct error *err) MUST_USE;

#endif
