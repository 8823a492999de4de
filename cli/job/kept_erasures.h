/* When a new run publishes into an existing folder of versions, it takes over that folder's list of ids that `mtps
 * forget` has erased (serve/versions/erasures.h). It then skips those ids' rows from before the erasure. Only the
 * leader calls these functions. */
#ifndef MTPS_CLI_JOB_KEPT_ERASURES_H
#define MTPS_CLI_JOB_KEPT_ERASURES_H

#include "data/prepared/fit/carried.h"

/* Adds the ids that were erased from a folder of versions to the erased ids in `run`. `folder` may be an address, or
 * NULL. `source` is the checkpoint of the hot start, or NULL. ST_MISMATCH if that checkpoint still has an erased id,
 * because loading it would bring the id back. Imported vectors pass, since such ids are left out of them
 * (worker/hot/hot_erased.h). */
enum status kept_erasures_take(const struct settings *s, const char *folder, struct ckpt *source, struct carried *run,
                               struct error *err) MUST_USE;

/* Copies the list of ids that `mtps forget` has erased from a folder of versions into the run directory of a
 * followed job, before its first pass. The job reads only that copy, so each restart and replay begins alike, even
 * if more ids were erased since. Ids without a time of erasure are left out, since the job could not tell which of
 * their rows came before it. */
enum status kept_erasures_copy(const char *folder, const char *run_dir, struct error *err) MUST_USE;

#endif
