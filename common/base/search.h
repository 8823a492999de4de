/* Binary searches in sorted arrays. Unlike bsearch(), they also give the place of a key that is absent. */
#ifndef MTPS_BASE_SEARCH_H
#define MTPS_BASE_SEARCH_H

#include <stddef.h>
#include <stdint.h>

/* Returns how many of the n elements of `size` bytes sort before `key`. `compare` gets an element, then the key. */
static inline size_t search_count_before(const void *v, size_t n, size_t size, const void *key,
                                         int (*compare)(const void *, const void *))
{
    size_t low = 0, high = n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare((const char *)v + middle * size, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the index of the last of n ascending numbers, `stride` bytes apart, that is at most x; 0 if none is. */
static inline size_t search_last_at_most(const uint64_t *first, size_t stride, size_t n, uint64_t x)
{
    size_t low = 0, high = n;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (first[middle * (stride / sizeof *first)] <= x)
            low = middle;
        else
            high = middle;
    }
    return low;
}

#endif
