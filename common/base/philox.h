/* The generator behind common/base/rng.h, for one counter. `seed` and `stream` are the members of a struct rng.
 * The CPU and the card both compile this file. */
#ifndef MTPS_BASE_PHILOX_H
#define MTPS_BASE_PHILOX_H

#include <stdint.h>

/* The key holds the seed and the high half of the stream. The counter holds index, sub and the low half. So two
 * streams of one seed never share a block. */
static inline uint64_t philox_key(uint64_t seed, uint64_t stream)
{
    return seed ^ (stream & UINT64_C(0xffffffff00000000));
}

/* Returns the first two words of Philox4x32-10. */
static inline uint64_t philox_u64(uint64_t seed, uint64_t stream, uint64_t index, uint32_t sub)
{
    uint32_t a = (uint32_t)index, b = (uint32_t)(index >> 32), c = sub, d = (uint32_t)stream;
    const uint64_t key = philox_key(seed, stream);
    uint32_t key_a = (uint32_t)key, key_c = (uint32_t)(key >> 32);
#pragma GCC unroll 10
    for (int round = 0; round < 10; round++) {
        uint64_t of_a = UINT64_C(0xd2511f53) * a, of_c = UINT64_C(0xcd9e8d57) * c;
        a = (uint32_t)(of_c >> 32) ^ b ^ key_a;
        b = (uint32_t)of_c;
        c = (uint32_t)(of_a >> 32) ^ d ^ key_c;
        d = (uint32_t)of_a;
        key_a += 0x9e3779b9;
        key_c += 0xbb67ae85;
    }
    return (uint64_t)b << 32 | a;
}

/* Returns a uniform number in [0, 1) with 53 bits. */
static inline double philox_uniform(uint64_t seed, uint64_t stream, uint64_t index, uint32_t sub)
{
    return (double)(philox_u64(seed, stream, index, sub) >> 11) * 0x1p-53;
}

#endif
