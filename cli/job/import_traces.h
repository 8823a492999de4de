/* Finds whether a hot start's source has imported vectors. Older checkpoints do not mark those that came with
 * counts (ckpt_imported.h), so the source's tables are also searched for what its training cannot have left. A table
 * whose optimiser state a hot start has reset may look imported too. */
#ifndef MTPS_CLI_JOB_IMPORT_TRACES_H
#define MTPS_CLI_JOB_IMPORT_TRACES_H

#include "worker/session/session.h"

/* The training files must hold the rows that the source has learnt. It may read all embedding rows of the source. */
enum status import_traces_find(const struct session *s, bool *out, struct error *err) MUST_USE;

#endif
