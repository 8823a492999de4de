/* xxHash as inline functions, for the few files whose loops do little but hash. */
#ifndef MTPS_BASE_HASH_INLINE_H
#define MTPS_BASE_HASH_INLINE_H

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "common/base/compiler.h"
#include "common/base/hash.h"

/* An inline hash_id(). Compilers find XXH3_64bits() too long to inline, so this calls its part for short inputs. */
static inline uint64_t hash_id_inline(const void *bytes, size_t n)
{
    return n <= 16 ? XXH3_len_0to16_64b(bytes, n, XXH3_kSecret, 0) : hash_id(bytes, n);
}

/* An inline hash_bytes(), with equal results. */
ALWAYS_INLINE uint64_t hash_bytes_inline(const void *bytes, size_t n, uint64_t seed)
{
    if (n <= 16) return XXH3_len_0to16_64b(bytes, n, XXH3_kSecret, seed);
    if (n > 128) return hash_bytes(bytes, n, seed);
    return XXH3_len_17to128_64b(bytes, n, XXH3_kSecret, sizeof XXH3_kSecret, seed);
}

/* Computes hash_bytes() on x86-64 processors that have AVX2. */
uint64_t hash_bytes_avx2(const void *bytes, size_t n, uint64_t seed);

#endif
