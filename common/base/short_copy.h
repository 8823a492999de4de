/* Copies an embedding row. At the usual widths, a call of memcpy would cost more than the copy. */
#ifndef MTPS_BASE_SHORT_COPY_H
#define MTPS_BASE_SHORT_COPY_H

#include <string.h>

#include "common/base/compiler.h"

ALWAYS_INLINE void short_copy(size_t n, const float *from, float *to)
{
    enum { NARROW = 4, USUAL = 16 };
    if (n == NARROW)
        memcpy(to, from, NARROW * sizeof *to);
    else if (n == USUAL)
        memcpy(to, from, USUAL * sizeof *to);
    else
        memcpy(to, from, n * sizeof *to);
}

#endif
