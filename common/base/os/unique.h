/* Random numbers for the names of temporary files. Process ids would not do: they repeat
 * among the hosts and containers that share a folder. */
#ifndef MTPS_BASE_OS_UNIQUE_H
#define MTPS_BASE_OS_UNIQUE_H

#include <stdint.h>
#include <sys/random.h>
#include <unistd.h>

#include "common/base/clock.h"

static inline uint32_t unique_number(void)
{
    uint32_t n;
    if (getrandom(&n, sizeof n, 0) == (ssize_t)sizeof n) return n;
    return (uint32_t)clock_nanoseconds() ^ (uint32_t)getpid() << 16;
}

#endif
