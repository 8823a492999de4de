/* Keys that were taken out of a table, for checkpoints that hold changes alone. Steps are those
 * of last_step (table.h); a change after a cut at step s has one that is not below s. */
#ifndef MTPS_PS_TABLE_REMOVALS_H
#define MTPS_PS_TABLE_REMOVALS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct removal {
    uint64_t key, after; /* step of the newest cut before it */
};

struct removals { /* zeroed: nothing is noted */
    struct removal *v;
    size_t n, max;
    uint64_t from, cut; /* steps of the first cut and of the newest */
    bool on;
};

/* A cut at `step` that later ones may build on. The first begins to note. */
void removals_mark(struct removals *r, uint64_t step);
void removals_close(struct removals *r);
enum status removals_add(struct removals *r, uint64_t key, struct error *err) MUST_USE;
/* Keys removed since the cut at step `since`, sorted by (bucket, key), one that went twice twice
 * (mem_free). Older ones are forgotten: what builds on `since` does not need them. */
enum status removals_since(struct removals *r, uint64_t since, uint64_t **keys, size_t *n,
                           struct error *err) MUST_USE;

#endif
