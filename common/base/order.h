/* Comparisons of plain values, for qsort() and bsearch(). Each sorts in ascending order. */
#ifndef MTPS_BASE_ORDER_H
#define MTPS_BASE_ORDER_H

#include <stdint.h>
#include <string.h>

static inline int order_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static inline int order_sizes(const void *a, const void *b)
{
    size_t x = *(const size_t *)a, y = *(const size_t *)b;
    return (x > y) - (x < y);
}

/* Compares two doubles, neither of which may be NaN. */
static inline int order_doubles(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* A key for key_sort.h in the order of order_doubles(), so both zeros have the same one. */
static inline uint64_t order_key_of_double(double x)
{
    const double unsigned_zero = x + 0.0;
    uint64_t bits;
    memcpy(&bits, &unsigned_zero, sizeof bits);
    return bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
}

/* Compares two elements of an array of pointers to strings. */
static inline int order_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
