/* Prefetches the parts of a side table that the next rows will need into the processor's cache.
 *
 * A lookup reads four places, each of which is known only after the one before. In a large table it waits for memory
 * four times. Here each coming key takes one of these steps for every row that is read. The keys may be wrong
 * guesses, because no result depends on them. */
#ifndef MTPS_DATA_RAW_JOIN_SIDE_AHEAD_H
#define MTPS_DATA_RAW_JOIN_SIDE_AHEAD_H

#include "data/feature/values/side_table.h"

/* The keys that are being prefetched, for one table and one thread. A zeroed struct is ready. */
struct side_ahead {
    /* Hashes of two coming keys: one waits for its entry in the table's hash directory, the other for the keys
     * there. */
    uint64_t at_directory, at_keys;
    size_t at_offsets; /* the side table's row of a coming key, whose cells' offsets are to be prefetched next */
};

/* Whether the table is large enough for prefetching. A smaller one stays in the processor's cache. */
static inline bool side_ahead_pays(const struct side_table *t)
{
    return t->keys.n >= 8192;
}

/* Begins to prefetch the side table's row for the key with the columns key[n], which will be looked up four or more
 * rows later. It does nothing if a column is empty. Newer layers of the table (t->newer) are not prefetched. */
void side_ahead_add(struct side_ahead *a, const struct side_table *t, const struct values_cfg *values,
                    const struct text *key, size_t n);

#endif
