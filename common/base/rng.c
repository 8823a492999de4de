#include "common/base/rng.h"

#include <string.h>

#include "common/base/hash.h"

struct rng rng_make(uint64_t seed, enum rng_purpose purpose, uint64_t stream)
{
    return (struct rng){seed, hash_mix(stream ^ hash_mix((uint64_t)purpose))};
}

struct rng rng_named(uint64_t seed, enum rng_purpose purpose, const char *name)
{
    return rng_make(seed, purpose, hash_bytes(name, strlen(name), (uint64_t)purpose));
}

/* Counter: index, sub and the low half of the stream; key: seed and the high
 * half, so that two streams of one seed never share a block. */
static uint64_t key_of(const struct rng *r)
{
    return r->seed ^ (r->stream & UINT64_C(0xffffffff00000000));
}

/* The first two words of Philox4x32-10. */
uint64_t rng_u64(const struct rng *r, uint64_t index, uint32_t sub)
{
    uint32_t a = (uint32_t)index, b = (uint32_t)(index >> 32), c = sub, d = (uint32_t)r->stream;
    uint32_t key_a = (uint32_t)key_of(r), key_c = (uint32_t)(key_of(r) >> 32);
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

double rng_uniform(const struct rng *r, uint64_t index, uint32_t sub)
{
    return (double)(rng_u64(r, index, sub) >> 11) * 0x1p-53;
}

void rng_uniforms(const struct rng *r, size_t n, const uint64_t *index, const uint32_t *sub,
                  double *out)
{
    size_t i = 0;
#if defined(__x86_64__)
    for (; i + RNG_GROUP <= n && __builtin_cpu_supports("avx2"); i += RNG_GROUP)
        rng_group_avx2(key_of(r), (uint32_t)r->stream, index + i, sub + i, out + i);
#endif
    for (; i < n; i++) out[i] = rng_uniform(r, index[i], sub[i]);
}

void rng_permutation(const struct rng *r, uint32_t n, uint32_t *out)
{
    for (uint32_t i = 0; i < n; i++) out[i] = i;
    for (uint32_t i = n; i > 1; i--) {
        /* Multiply-shift: bias below i / 2^64. */
        uint32_t j = (uint32_t)((__uint128_t)rng_u64(r, i, 0) * i >> 64);
        uint32_t t = out[i - 1];
        out[i - 1] = out[j];
        out[j] = t;
    }
}
