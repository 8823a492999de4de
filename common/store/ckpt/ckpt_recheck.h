/* Verifies saved checkpoints again, for a job that builds increments on them or copies them. A damaged one is marked
 * as skipped. It then does not count among the newest that are kept, so sound ones are not deleted in its favour. */
#ifndef MTPS_STORE_CKPT_CKPT_RECHECK_H
#define MTPS_STORE_CKPT_CKPT_RECHECK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/status.h"

/* Returns a number that changes when a file of the checkpoint does: the sum of their recheck_stamp()
 * (common/base/os/recheck.h). It reads only manifests. */
uint64_t ckpt_stamp(const char *path, bool with_bases);

enum recheck_depth {
    RECHECK_BETWEEN_ROWS, /* checks only the bytes that a load skips, such as HDF5's own structures */
    RECHECK_UNVERIFIED,   /* checks every file, unless this process has verified it as it is now */
    RECHECK_ALL
};

struct ckpt_recheck {
    enum recheck_depth depth;
    bool with_bases;
    bool skips_counters;     /* check only the sizes of the counters' files */
    const atomic_bool *stop; /* ends the check after the current file, with ST_STOPPED; or NULL */
};

/* Verifies a committed checkpoint again. ST_NOINPUT or ST_IO names the damaged file. */
enum status ckpt_recheck(const char *path, struct ckpt_recheck how, struct error *err) MUST_USE;

#endif
