/* Which items were in demand in the rows that were learnt last. A retrieval model finds what it has
 * learnt, so its recall says nothing against a pass whose users want other items. Items that are
 * attached to the wrong users leave the demand as it is.
 *
 * It is plain data, and a zeroed struct has no rows. */
#ifndef MTPS_WORKER_GUARD_DEMAND_H
#define MTPS_WORKER_GUARD_DEMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DEMAND_ROWS = 2048 };

struct demand {
    uint64_t n;                  /* rows so far */
    uint64_t items[DEMAND_ROWS]; /* a ring of the rows' item keys; the newest replaces the oldest */
};

void demand_add(struct demand *d, uint64_t item);
/* Adds the items of the recent rows in `more`. */
void demand_add_all(struct demand *d, const struct demand *more);

/* Whether `a` has popular items that are not popular in `b`. The test is that a row of `a` and a row of `b` have the
 * same item much less often than two rows of `a` do, beyond noise. It does not depend on the numbers of rows. If the
 * items of `a` are drawn evenly from a catalogue, it has no favourites. */
bool demand_has_own_favourites(const struct demand *a, const struct demand *b);

#endif
