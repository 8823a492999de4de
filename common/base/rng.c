#include "common/base/rng.h"

#include <string.h>

#include "common/base/hash.h"
#include "common/base/philox.h"

struct rng rng_make(uint64_t seed, enum rng_purpose purpose, uint64_t stream)
{
    return (struct rng){seed, hash_mix(stream ^ hash_mix((uint64_t)purpose))};
}

struct rng rng_named(uint64_t seed, enum rng_purpose purpose, const char *name)
{
    return rng_make(seed, purpose, hash_bytes(name, strlen(name), (uint64_t)purpose));
}

uint64_t rng_u64(const struct rng *r, uint64_t index, uint32_t sub)
{
    return philox_u64(r->seed, r->stream, index, sub);
}

double rng_uniform(const struct rng *r, uint64_t index, uint32_t sub)
{
    return philox_uniform(r->seed, r->stream, index, sub);
}

void rng_uniforms(const struct rng *r, size_t n, const uint64_t *index, const uint32_t *sub,
                  double *out)
{
    size_t i = 0;
#if defined(__x86_64__)
    for (; i + RNG_GROUP <= n && __builtin_cpu_supports("avx2"); i += RNG_GROUP)
        rng_group_avx2(philox_key(r->seed, r->stream), (uint32_t)r->stream, index + i, sub + i, out + i);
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
