/* Converts format 2 of the counters' states from before and after a run's training files. Checkpoints up to release
 * 0.7.0 have it. It holds the states whole, in two arrays. */
#ifndef MTPS_DATA_UPGRADE_FIT_STATES_H
#define MTPS_DATA_UPGRADE_FIT_STATES_H

#include "data/prepared/fit/carried.h"

/* Fills `out`, which is c->before or c->after, from the checkpoint. ST_DATA if its array is not of format 2. */
enum status upgrade_carried_states(struct carried *c, struct ckpt *ckpt, struct carried_states *out,
                                   struct error *err) MUST_USE;

/* Converts arrays[which], for the counters of `data`. Both arrays come without their marks, and are untrusted:
 * ST_DATA if either is malformed. */
enum status upgrade_counter_past(const struct data_cfg *data, const struct text arrays[2], size_t which,
                                 struct state_writer *writer, struct buffer *past, struct error *err) MUST_USE;

#endif
