/* The last steps and counts that do not fit the 32 bits of a row's header. Such a row
 * holds ROW_SPILLED and its place in this list, and keeps that place until it is removed.
 * Few rows ever need one: ids that have occurred four billion times, and rows that were
 * imported with such numbers. */
#ifndef MTPS_PS_TABLE_SPILL_H
#define MTPS_PS_TABLE_SPILL_H

#include "ps/table/table.h"

/* The last steps and counts that do not fit the headers of their embedding rows. A zeroed struct is empty. */
struct spill {
    struct row_usage *usages;
    size_t n, capacity;
    size_t free; /* the first free index in `usages` + 1; its count links to the next in the same way */
};

void spill_close(struct spill *s);
/* Frees a removed row's entry in the list of overflowed steps and counts, if it has one. */
void spill_release(struct spill *s, const struct row *r);

#endif
