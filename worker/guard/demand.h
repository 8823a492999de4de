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
    uint64_t items[DEMAND_ROWS]; /* keys; the newest replaces the oldest */
};

void demand_add(struct demand *d, uint64_t item);
/* Adds the rows that `more` has kept. */
void demand_add_all(struct demand *d, const struct demand *more);

/* Whether two rows, one from each, clearly have the same item much less often than two rows from
 * one of them. That does not depend on the numbers of rows. */
bool demand_has_moved(const struct demand *before, const struct demand *now);

#endif
