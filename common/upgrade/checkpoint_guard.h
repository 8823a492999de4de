/* The reader of checkpoints: it converts the earlier versions of the guard's state. */
#ifndef MTPS_UPGRADE_CHECKPOINT_GUARD_H
#define MTPS_UPGRADE_CHECKPOINT_GUARD_H

#include "data/prepared/learnt/passes.h"
#include "worker/guard/baseline.h"
#include "worker/guard/periods.h"

/* Reads the passes and the table of ids from a guard's state of version 3 or earlier, which had the table between
 * the passes. Damaged bytes set u->bad. */
enum status upgrade_guard_passes(struct learnt *l, uint64_t version, struct unpacker *u, void *ids, size_t ids_bytes,
                                 struct error *err) MUST_USE;

/* Reads the passes that version 1 has set aside. There each pass is a period, and `turn` is that of the next. A ring has the last 64
 * passes; the sound ones among them are in no run, and so are never cleared. */
void upgrade_guard_baseline(struct baseline *base, struct unpacker *u);
/* Reads the periods of any version from 2 on. Version 2 ends before `begun`. */
void upgrade_guard_periods(struct periods *p, uint64_t version, struct unpacker *u);

#endif
