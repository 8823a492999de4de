/* Lossless delta encoding of a bfloat16 vector against the version that was sent last. An
 * update moves most parameters by a few units in the last place, so the difference of
 * their bits fits in a byte. The other parameters also get a patch with the high byte. Both
 * sides start from zeros, and the receiver must see every message.
 *
 * Blocks are independent, so threads can share the work on both sides. */
#ifndef MTPS_NET_DENSE_DELTA_H
#define MTPS_NET_DENSE_DELTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

enum { DENSE_DELTA_BLOCK = 256 }; /* elements of a block; an index in it fits in a byte */

struct dense_delta {
    size_t n, n_patches;
    const int8_t *differences; /* [n] */
    const uint16_t *counts; /* [blocks] the number of elements in each block whose difference needs more than a byte */
    /* [n_patches] One correction for each element whose difference does not fit in a byte, in the order of the
     * blocks. A correction's low byte is the element's index within its block. Its high byte is added to the high
     * byte of that element's bfloat16 bits. */
    const uint16_t *patches;
};

static inline size_t dense_delta_blocks(size_t n)
{
    return (n + DENSE_DELTA_BLOCK - 1) / DENSE_DELTA_BLOCK;
}

struct dense_delta_encoder {
    size_t n;
    uint16_t *last; /* [n] the vector in bfloat16, as it was last set */
    int8_t *differences;
    uint16_t *counts;
    uint16_t *patches; /* [n] high bytes of large differences, with gaps between blocks until encoding */
};
/* Prepares an encoder of n elements. The arena owns its memory and remembers a failure. */
void dense_delta_encoder_init(struct arena *a, size_t n, struct dense_delta_encoder *s);

/* Sets the elements [first, first + n) of the vector to send, which are whole blocks, to x rounded to bfloat16.
 * Every element must be set once for each message. Threads may set different ranges at the same time. */
void dense_delta_update(struct dense_delta_encoder *s, size_t first, size_t n, const float *x);
/* Encodes the vector as its difference from the one sent last. Call it once, after dense_delta_update() has set all
 * elements. *out is valid until the next update. Returns false if the delta would be no smaller than the vector
 * itself; send s->last then. */
bool dense_delta_encode(struct dense_delta_encoder *s, struct dense_delta *out) MUST_USE;

/* Whether a received delta may be applied: its counts and indices are within bounds. */
bool dense_delta_is_valid(const struct dense_delta *c) MUST_USE;
/* Applies a delta: writes the sender's vector to after[n], in the blocks that begin in [first, end). before[n] is
 * the previous one, and may be the same array. */
void dense_delta_apply(const struct dense_delta *c, size_t first, size_t end, const float *before, float *after);

#endif
