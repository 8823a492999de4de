/* The items of the most recently learnt rows, by which the guard notices that other items have become popular. A
 * retrieval model recommends what it has learnt, so a low recall on such a pass does not show that the pass is
 * broken. A fault that attaches items to the wrong users differs from that: it leaves the items' popularity
 * unchanged.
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
/* Adds to `d` all items that `more` holds, which are those of its most recent rows. */
void demand_add_all(struct demand *d, const struct demand *more);

/* Whether `a` has popular items that are not popular in `b`. The test is that a row of `a` and a row of `b` have the
 * same item much less often than two rows of `a` do, beyond noise. It does not depend on the numbers of rows. If the
 * items of `a` are drawn evenly from a catalogue, it has no favourites. */
bool demand_has_own_favourites(const struct demand *a, const struct demand *b);

#endif
