/* Compiles xxHash a second time, for AVX2, because it chooses its vector instructions at compile time. */
#if defined(__x86_64__)
#pragma GCC target("avx2")
#endif
#include "common/base/hash_inline.h"

uint64_t hash_bytes_avx2(const void *bytes, size_t n, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes, n, seed);
}
