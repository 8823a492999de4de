/* Prefetching of a matrix in small portions, between the tiles of a product that comes before
 * it. The processor's own prefetching does not follow rows that are far apart, and a burst of
 * prefetches would wait for memory as long as the loads themselves. */
#ifndef MTPS_MATH_PREFETCH_H
#define MTPS_MATH_PREFETCH_H

#include <stddef.h>

#include "common/base/compiler.h"

/* The rows that are still to be prefetched. A zeroed struct has none. */
struct prefetch_rows {
    const char *first;
    size_t stride, bytes; /* the distance between rows, and the size of one */
    size_t rows;
};

/* Prefetches up to n more rows into the L2 cache. */
ALWAYS_INLINE void prefetch_some(struct prefetch_rows *p, size_t n)
{
    for (; n > 0 && p->rows > 0; n--, p->rows--, p->first += p->stride)
        for (size_t i = 0; i < p->bytes; i += 64) PREFETCH_FAR(p->first + i);
}

#endif
