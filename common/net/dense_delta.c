/* The sender and the receiver each make one pass over the vector, without branches. The rare differences that need a
 * second byte are handled while their block is in the nearest cache. */
#include "common/net/dense_delta.h"

#include <assert.h>
#include <string.h>

#include "common/base/bfloat16.h"

enum {
    INDEX_MASK = DENSE_DELTA_BLOCK - 1,
    MASK_BITS = 64,
    LINE_BYTES = 64,
    AHEAD = 4 * DENSE_DELTA_BLOCK /* the prefetch distance, in elements */
};

void dense_delta_encoder_init(struct arena *a, size_t n, struct dense_delta_encoder *s)
{
    s->n = n;
    ARENA_ARRAY(a, s->last, n);
    ARENA_ARRAY(a, s->counts, dense_delta_blocks(n));
    ARENA_WITH(mem_array, a, s->patches, n);
    ARENA_WITH(mem_array, a, s->differences, n);
}

/* The length of the block that begins at `first`. */
static size_t block_length(size_t first, size_t n)
{
    return n - first < DENSE_DELTA_BLOCK ? n - first : DENSE_DELTA_BLOCK;
}

/* ---- sending ---- */

/* Rounds x[n] to bfloat16, subtracts the bits of `last` from the result, and stores the result in `last`. low[i]
 * gets the difference's low byte, as a signed number. high[i] gets what remains of the difference, a multiple of
 * 256, and needed[i] is 1 if that is not 0. */
NARROWING_CLONES
static void subtract(size_t n, const float *x, uint16_t *restrict last, int8_t *restrict low, uint16_t *restrict high,
                     uint8_t *restrict needed)
{
    for (size_t i = 0; i < n; i++) {
        uint16_t bits = (uint16_t)(bfloat16_upper(x[i]) >> 16), d = (uint16_t)(bits - last[i]);
        last[i] = bits;
        low[i] = (int8_t)d;
        high[i] = (uint16_t)((d - INT8_MIN) & ~INDEX_MASK);
        needed[i] = high[i] != 0;
    }
}

/* Bit i is flags[i], which is 0 or 1. The product moves 8 flags into its top byte. */
static uint64_t mask_of(const uint8_t flags[MASK_BITS])
{
    uint64_t mask = 0, eight;
    for (size_t i = 0; i < MASK_BITS; i += sizeof eight) {
        memcpy(&eight, flags + i, sizeof eight);
        mask |= eight * UINT64_C(0x0102040810204080) >> 56 << i;
    }
    return mask;
}

static void update_block(struct dense_delta_encoder *s, size_t first, const float *x)
{
    size_t n = block_length(first, s->n), count = 0;
    uint16_t high[DENSE_DELTA_BLOCK], *patches = s->patches + first;
    uint8_t needed[DENSE_DELTA_BLOCK];
    subtract(n, x, s->last + first, s->differences + first, high, needed);
    if (n < DENSE_DELTA_BLOCK) memset(needed + n, 0, DENSE_DELTA_BLOCK - n);
    for (size_t at = 0; at < n; at += MASK_BITS)
        for (uint64_t mask = mask_of(needed + at); mask; mask &= mask - 1) {
            size_t i = at + (size_t)__builtin_ctzll(mask);
            patches[count++] = (uint16_t)(high[i] | i);
        }
    s->counts[first / DENSE_DELTA_BLOCK] = (uint16_t)count;
}

void dense_delta_update(struct dense_delta_encoder *s, size_t first, size_t n, const float *x)
{
    assert(first % DENSE_DELTA_BLOCK == 0 && first + n <= s->n);
    assert(n % DENSE_DELTA_BLOCK == 0 || first + n == s->n);
    for (size_t at = 0; at < n; at += DENSE_DELTA_BLOCK) update_block(s, first + at, x + at);
}

static size_t count_patches(const uint16_t *counts, size_t blocks)
{
    size_t n = 0;
    for (size_t b = 0; b < blocks; b++) n += counts[b];
    return n;
}

bool dense_delta_encode(struct dense_delta_encoder *s, struct dense_delta *out)
{
    size_t blocks = dense_delta_blocks(s->n), n_patches = count_patches(s->counts, blocks);
    if ((blocks + n_patches) * sizeof *s->patches >= s->n) return false;
    for (size_t b = 0, at = 0; b < blocks; at += s->counts[b++])
        memmove(s->patches + at, s->patches + b * DENSE_DELTA_BLOCK, s->counts[b] * sizeof *s->patches);
    *out = (struct dense_delta){s->n, n_patches, s->differences, s->counts, s->patches};
    return true;
}

/* ---- receiving ---- */

bool dense_delta_is_valid(const struct dense_delta *c)
{
    size_t blocks = dense_delta_blocks(c->n), tail = c->n % DENSE_DELTA_BLOCK;
    if (count_patches(c->counts, blocks) != c->n_patches) return false;
    if (!tail) return true;
    for (size_t i = c->n_patches - c->counts[blocks - 1]; i < c->n_patches; i++)
        if ((c->patches[i] & INDEX_MASK) >= tail) return false;
    return true;
}

/* Applies one element's delta: adds `difference` to the upper 16 bits of *before, which are its bfloat16. */
ALWAYS_INLINE void add_bits(const float *before, uint32_t difference, float *after)
{
    uint32_t bits;
    memcpy(&bits, before, sizeof bits);
    bits += difference << 16;
    memcpy(after, &bits, sizeof bits);
}

ALWAYS_INLINE void add(size_t n, const int8_t *restrict differences, float *restrict x)
{
    for (size_t i = 0; i < n; i++) add_bits(x + i, (uint32_t)(int32_t)differences[i], x + i);
}

/* Prefetches a block of the vector. The loop over each block's two-byte differences ends with a mispredicted branch,
 * which keeps the processor from reading ahead. */
ALWAYS_INLINE void prefetch_block(const int8_t *differences, const float *x)
{
    for (size_t i = 0; i < DENSE_DELTA_BLOCK; i += LINE_BYTES) PREFETCH(differences + i);
    for (size_t i = 0; i < DENSE_DELTA_BLOCK; i += LINE_BYTES / sizeof *x) PREFETCH(x + i);
}

NARROWING_CLONES
void dense_delta_apply(const struct dense_delta *c, size_t first, size_t end, const float *before, float *after)
{
    assert(end <= c->n);
    size_t b = dense_delta_blocks(first);
    const uint16_t *patch = c->patches + count_patches(c->counts, b);
    for (size_t at = b * DENSE_DELTA_BLOCK; at < end; at += DENSE_DELTA_BLOCK, b++) {
        size_t n = block_length(at, c->n);
        if (at + AHEAD + DENSE_DELTA_BLOCK <= end) prefetch_block(c->differences + at + AHEAD, after + at + AHEAD);
        if (before != after) memcpy(after + at, before + at, n * sizeof *after);
        add(n, c->differences + at, after + at);
        for (const uint16_t *stop = patch + c->counts[b]; patch < stop; patch++) {
            float *x = after + at + (*patch & INDEX_MASK);
            add_bits(x, *patch & ~(uint32_t)INDEX_MASK, x);
        }
    }
}
