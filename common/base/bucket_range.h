/* Finds a thread's share of a list of keys in (bucket, key) order. */
#ifndef MTPS_BASE_BUCKET_RANGE_H
#define MTPS_BASE_BUCKET_RANGE_H

#include "common/base/partition.h"

/* partition_lower() for keys that are spread over the buckets `all`, which has or ends at
 * `bucket`. Hashing spreads them
 * evenly, so the answer is within about sqrt(n) / 2 keys of a linear estimate. Walking there
 * reads one or two cache lines of a list that another core wrote; bisection reads log n. */
static inline size_t bucket_start(const uint64_t *keys, size_t n, struct range all,
                                  size_t bucket)
{
    if (!bucket || !n) return 0;
    if (bucket >= N_BUCKETS) return n;
    size_t i = n * (bucket - all.first) / (all.end - all.first);
    while (i && partition_bucket(keys[i - 1]) >= bucket) i--;
    while (i < n && partition_bucket(keys[i]) < bucket) i++;
    return i;
}

/* The indices of the keys whose buckets are in `some`. */
static inline struct range bucket_range(const uint64_t *keys, size_t n, struct range all,
                                        struct range some)
{
    size_t first = bucket_start(keys, n, all, some.first);
    size_t end = bucket_start(keys, n, all, some.end);
    return (struct range){first, end > first ? end : first};
}

#endif
