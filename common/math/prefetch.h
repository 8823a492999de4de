/* Prefetches a matrix that will be needed next, a few rows at a time, while the current matrix product is being
 * computed. The processor's own prefetcher does not follow rows that are far apart. Prefetching all rows at once
 * would stall on memory for as long as loading them would. */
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
