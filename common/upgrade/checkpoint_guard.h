/* The reader of checkpoints: it converts the earlier versions of the guard's state. */
#ifndef MTPS_UPGRADE_CHECKPOINT_GUARD_H
#define MTPS_UPGRADE_CHECKPOINT_GUARD_H

#include "data/prepared/learnt/passes.h"
#include "worker/guard/baseline.h"
#include "worker/guard/periods.h"

/* Reads two parts of the guard's state from a checkpoint of format version 3 or earlier: its record of the learnt
 * passes, into `l`, and its table of the ids that they had, into `ids`. One function reads both, because those
 * versions stored the table in the middle of the record. Damaged bytes set u->bad. */
enum status upgrade_guard_passes(struct learnt *l, uint64_t version, struct unpacker *u, void *ids, size_t ids_bytes,
                                 struct error *err) MUST_USE;

/* Reads the passes that the guard has set aside, from a guard's state of format version 1. In that version each pass
 * was a period of its own, and base->turn gets the number of the next one.
 *
 * It stored the last 64 passes, whether set aside or learnt, and all 64 are added here. The learnt ones do no harm:
 * the guard only releases passes for learning that belong to a series of set-aside passes, and they belong to none. */
void upgrade_guard_baseline(struct baseline *base, struct unpacker *u);
/* Reads the guard's periods from a stored state of format version 2 or later. Version 2 lacks the fields from
 * `begun` on. */
void upgrade_guard_periods(struct periods *p, uint64_t version, struct unpacker *u);

#endif
