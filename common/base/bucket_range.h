/* Finds a thread's part of a list of keys, which is sorted by hash bucket (partition.h) and then by key. */
#ifndef MTPS_BASE_BUCKET_RANGE_H
#define MTPS_BASE_BUCKET_RANGE_H

#include "common/base/compiler.h"
#include "common/base/partition.h"

/* Estimates the index at which a hash bucket begins among n sorted keys that are spread over the buckets `all`.
 * Hashing spreads them evenly, so the error is about sqrt(n) / 2 keys. */
static inline size_t bucket_estimate(size_t n, struct range all, size_t bucket)
{
    return n * (bucket - all.first) / (all.end - all.first);
}

/* Prefetches what bucket_range() will most likely read. */
ALWAYS_INLINE void bucket_prefetch(const uint64_t *keys, size_t n, struct range all, struct range some)
{
    enum { LINE_KEYS = 8 };
    size_t first = bucket_estimate(n, all, some.first);
    size_t end = bucket_estimate(n, all, some.end) + LINE_KEYS;
    first = first < LINE_KEYS ? 0 : first - LINE_KEYS;
    for (size_t i = first; i < n && i <= end && i < first + 8 * LINE_KEYS; i += LINE_KEYS) PREFETCH_FAR(keys + i);
}

/* Returns the index of the first of the sorted keys that lies in this hash bucket or a later one, like
 * partition_lower(). It scans from the guess of bucket_estimate(), which reads one or two cache lines, where a
 * binary search reads log n. That matters because another core wrote the keys, so each line is a cache miss. */
static inline size_t bucket_start(const uint64_t *keys, size_t n, struct range all, size_t bucket)
{
    if (!bucket || !n) return 0;
    if (bucket >= N_BUCKETS) return n;
    size_t i = bucket_estimate(n, all, bucket);
    while (i && partition_bucket(keys[i - 1]) >= bucket) i--;
    while (i < n && partition_bucket(keys[i]) < bucket) i++;
    return i;
}

/* Returns the range of the sorted keys whose hash buckets are in `some`. */
static inline struct range bucket_range(const uint64_t *keys, size_t n, struct range all, struct range some)
{
    enum { FEW = 24 }; /* hashing up to so many keys costs less than the mispredicted branches of a search */
    if (n <= FEW) {
        struct range r = {0, 0};
        for (size_t i = 0; i < n; i++) {
            size_t bucket = partition_bucket(keys[i]);
            r.first += bucket < some.first;
            r.end += bucket < some.end;
        }
        return r;
    }
    size_t first = bucket_start(keys, n, all, some.first);
    size_t end = bucket_start(keys, n, all, some.end);
    return (struct range){first, end > first ? end : first};
}

#endif
