/* Reads the formats 1 to 3 of the guard's state in a checkpoint. */
#ifndef MTPS_WORKER_UPGRADE_GUARD_H
#define MTPS_WORKER_UPGRADE_GUARD_H

#include "worker/guard/guard_impl.h"

/* Reads the guard's statistics of earlier passes: known ids, baseline, periods and demand. These formats also have
 * the record of the learnt passes, which goes to the session. Damaged bytes set u->bad. */
enum status upgrade_guard_statistics(struct guard *g, uint64_t format, struct unpacker *u, struct error *err) MUST_USE;

#endif
