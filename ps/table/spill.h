/* An overflow list for embedding rows whose last step or occurrence count does not fit the 32 bits in their header.
 * Such a header holds ROW_SPILLED and the row's index in this list, which stays the same until the row is removed.
 * Few rows ever need it: ids that have occurred four billion times, and rows that were imported with such numbers. */
#ifndef MTPS_PS_TABLE_SPILL_H
#define MTPS_PS_TABLE_SPILL_H

#include "ps/table/table.h"

/* The last steps and counts that do not fit the headers of their embedding rows. A zeroed struct is empty. */
struct spill {
    struct row_usage *usages;
    size_t n, capacity;
    size_t free; /* 1 + the index of the first free entry; each free entry's count links to the next */
};

void spill_close(struct spill *s);
/* Frees a removed row's entry in the list of overflowed steps and counts, if it has one. */
void spill_release(struct spill *s, const struct row *r);

#endif
