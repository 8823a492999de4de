/* The minimum of two sizes, such as a block's length and what is left of an array. */
#ifndef MTPS_BASE_SMALLER_H
#define MTPS_BASE_SMALLER_H

#include <stddef.h>

static inline size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

#endif
