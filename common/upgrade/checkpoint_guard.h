/* The reader of checkpoints: it converts the earlier versions of the guard's state. */
#ifndef MTPS_UPGRADE_CHECKPOINT_GUARD_H
#define MTPS_UPGRADE_CHECKPOINT_GUARD_H

#include "data/prepared/learnt/passes.h"
#include "worker/guard/baseline.h"
#include "worker/guard/periods.h"

/* Reads the guard's memory of the passes that were learnt into `l`, and its table of ids into `ids`, from a stored
 * state of format version 3 or earlier. Both are read here because those versions stored the table in the middle of
 * the passes' data. Damaged bytes set u->bad. */
enum status upgrade_guard_passes(struct learnt *l, uint64_t version, struct unpacker *u, void *ids, size_t ids_bytes,
                                 struct error *err) MUST_USE;

/* Reads the passes that the guard has set aside, from a stored state of format version 1. In that format each pass
 * is a period of its own, and base->turn is the number of the next. It stored the last 64 passes in a ring, set
 * aside or not, and all are added here. That is harmless: a sound pass belongs to no series of set-aside passes, and
 * so is never cleared for learning. */
void upgrade_guard_baseline(struct baseline *base, struct unpacker *u);
/* Reads the guard's periods from a stored state of format version 2 or later. Version 2 lacks the fields from
 * `begun` on. */
void upgrade_guard_periods(struct periods *p, uint64_t version, struct unpacker *u);

#endif
