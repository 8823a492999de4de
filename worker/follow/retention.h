/* Keeps the run directory of a job that follows a log from growing. */
#ifndef MTPS_WORKER_FOLLOW_RETENTION_H
#define MTPS_WORKER_FOLLOW_RETENTION_H

#include "common/config/settings.h"
#include "common/store/journal.h"

/* How many passes that were set aside or rolled back keep their prepared rows, so that they can still be accepted.
 * The larger limit applies while the guard may yet accept them all, as a lasting change of the data. */
enum { RETENTION_LEFT_OUT = 32, RETENTION_UNDECIDED = 1024 + RETENTION_LEFT_OUT };

/* Deletes the prepared rows of the passes that every remaining checkpoint has already learnt; *covered_pass gets the
 * last such pass. With `has_new_files`, it also starts a new journal file if the current one is full, and then drops
 * the raw files that no longer exist from the journal's list of files read. That is done only when new files arrive,
 * because otherwise the followed folder might be unmounted, and all its files would seem deleted. */
enum status retention_apply(const struct settings *s, struct journal *journal, bool has_new_files,
                            uint64_t *covered_pass, struct error *err) MUST_USE;

#endif
