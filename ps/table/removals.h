/* Tracks the keys that were removed from an embedding table, so that an incremental checkpoint can list them.
 * Removals are dated by training steps, like changes of rows (last_step in table.h): one that follows the checkpoint
 * of step s has a step of at least s. */
#ifndef MTPS_PS_TABLE_REMOVALS_H
#define MTPS_PS_TABLE_REMOVALS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct removal {
    uint64_t key, after; /* a removed key, and the step of the last checkpoint before its removal */
};

struct removals { /* a zeroed struct tracks nothing */
    struct removal *v;
    size_t n, capacity;
    uint64_t first_mark, last_mark; /* the steps of the first and of the latest call of removals_mark() */
    bool tracking;
};

/* Records that a checkpoint was taken at this step, on which incremental ones may build. The first call starts the
 * tracking of removed keys. */
void removals_mark(struct removals *r, uint64_t step);
void removals_close(struct removals *r);
enum status removals_add(struct removals *r, uint64_t key, struct error *err) MUST_USE;
/* Gives the distinct keys removed since the snapshot at step `since`, in (bucket, key)
 * order; the caller frees them with mem_free(). Older removals are forgotten, since no
 * later checkpoint needs them. */
enum status removals_since(struct removals *r, uint64_t since, uint64_t **keys, size_t *n, struct error *err) MUST_USE;

#endif
