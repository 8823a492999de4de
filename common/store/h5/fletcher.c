/* Fletcher32 in independent SIMD lanes, which the compiler vectorises (fletcher.h). */
#include "common/store/h5/fletcher.h"

#include <string.h>

/* The checksum is added up in LANES independent SIMD lanes of 32 bits. Its second sum, the sum of the running sums,
 * cannot overflow within ROUNDS words in each lane. */
enum { LANES = 16, ROUNDS = 256, WORDS = LANES * ROUNDS, MODULUS = 65535 };

/* Sums of little-endian words. HDF5 adds big-endian words, which only swaps the bytes
 * of each sum. */
struct sums {
    uint64_t first, second;
};

/* Reduces a sum modulo MODULUS as one's complement addition would: a nonzero multiple of MODULUS gives MODULUS, and
 * only 0 gives 0. */
static uint64_t reduce(uint64_t sum)
{
    return sum ? (sum - 1) % MODULUS + 1 : 0;
}

static void add_block(struct sums *s, const unsigned char *bytes)
{
    uint32_t first[LANES] = {0}, second[LANES] = {0};
    for (size_t r = 0; r < ROUNDS; r++)
        for (size_t j = 0; j < LANES; j++) {
            uint16_t word;
            memcpy(&word, bytes + (r * LANES + j) * sizeof word, sizeof word);
            first[j] += word;
            second[j] += first[j];
        }
    s->second += WORDS * s->first;
    for (size_t j = 0; j < LANES; j++) {
        s->first += first[j];
        s->second += (uint64_t)LANES * second[j] - j * first[j];
    }
    *s = (struct sums){reduce(s->first), reduce(s->second)};
}

uint32_t fletcher32(const void *bytes, size_t n)
{
    const size_t block = WORDS * sizeof(uint16_t);
    const unsigned char *at = bytes;
    struct sums s = {0, 0};
    for (; n >= block; n -= block, at += block) add_block(&s, at);
    for (size_t i = 0; i < n; i += 2) {
        s.first += at[i] + (i + 1 < n ? (uint64_t)at[i + 1] << 8 : 0);
        s.second += s.first;
    }
    return __builtin_bswap32((uint32_t)(reduce(s.first) << 16 | reduce(s.second)));
}
