/* Fetches checkpoints for whoever only reads them, such as a hot start. The job that writes them is
 * not disturbed, and may go on meanwhile.
 *
 * The address is that of a mirror, or of a run directory that was uploaded as it is. It may go on
 * with /checkpoints, or with /checkpoints/step-N to name one. The address of a single uploaded
 * checkpoint is accepted too. */
#ifndef MTPS_STORE_MIRROR_FETCH_H
#define MTPS_STORE_MIRROR_FETCH_H

#include <limits.h>

#include "common/base/status.h"

enum fetch_scope {
    FETCH_CHOSEN, /* the checkpoint that ckpt_resolve() would choose, with those that it builds on */
    FETCH_ALL,
    FETCH_MANIFEST, /* only the manifest of the best checkpoint, or else of the newest */
    FETCH_STATE     /* the manifest and train_state.h5 of the best checkpoint, or else of the newest */
};

/* Fetches the checkpoints of `scope` and the journal from an address, and makes `folder` a run directory with them.
 * `out` is the local path to use in place of the address. */
enum status fetch_checkpoints(const char *address, const char *folder, enum fetch_scope scope, char out[PATH_MAX],
                              struct error *err) MUST_USE;

/* Fetches checkpoints into a temporary folder, which goes when the process exits. An address is fetched once in a
 * process. A path is given back as it is. Only the main thread may call this. */
enum status fetch_for_reading(const char *path, enum fetch_scope scope, char out[PATH_MAX], struct error *err) MUST_USE;
/* Gives a path with this name in the temporary folder of fetch_for_reading(). */
enum status fetch_scratch_path(const char *name, char out[PATH_MAX], struct error *err) MUST_USE;

#endif
