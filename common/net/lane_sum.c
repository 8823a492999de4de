/* Adds the lanes' gradients in the order of a fixed binary tree whose leaves are the lane numbers, so that the bits
 * do not depend on who adds them. The subtrees of two lanes meet at the level of the highest bit in which their
 * numbers differ. Partial sums wait on a stack. The current sum is added to the one on top if it meets that one at a
 * lower level than it meets the next lane. */
#include "common/net/lane_sum.h"

#include <assert.h>

#include "common/base/compiler.h"
#include "common/base/smaller.h"

enum { HALF = 4, VECTOR = 8, PIECE = 2 * VECTOR, MAX_LEVELS = 32 };

typedef float floats LOOSE_VECTOR_OF(VECTOR * sizeof(float));
typedef float half LOOSE_VECTOR_OF(HALF * sizeof(float));
typedef uint32_t words LOOSE_VECTOR_OF(VECTOR * sizeof(uint32_t));

/* Rounds the floats to bfloat16 if `bf16` is set, as bfloat16_upper_of_number() does. NaN needs no special case: one
 * that was sent as bf16, or that an addition has made, has zeros in its low bits, so rounding leaves it a NaN. */
ALWAYS_INLINE void round_if(bool bf16, floats *x)
{
    const words u = (words)*x;
    if (bf16) *x = (floats)((u + 0x7fffu + (u >> 16 & 1)) & 0xffff0000u);
}

/* Sums the floats [first, first + width) of one embedding row's gradient over all lanes, in registers and in the
 * fixed order of the lanes' binary tree. `width` is a compile-time constant: PIECE (two SIMD vectors), VECTOR, HALF
 * (half of one) or 1. If a PIECE would pass the row's end, its second vector is moved back and overlaps the first. */
ALWAYS_INLINE void sum_piece(const struct lane_term *terms, size_t n, size_t dim, size_t first, size_t width, bool bf16,
                             float *out)
{
    const size_t second = width == PIECE ? smaller(VECTOR, dim - first - VECTOR) : 0;
    floats stack[MAX_LEVELS][2], low, high = {0};
    uint64_t meets[MAX_LEVELS];
    for (size_t i = 0, top = 0;; i++) {
        const float *grad = terms[i].grad + first;
        const uint64_t next = i + 1 < n ? terms[i].lane ^ terms[i + 1].lane : UINT64_MAX;
        if (width == HALF) {
            const half h = *(const half *)grad;
            low = (floats){h[0], h[1], h[2], h[3], h[0], h[1], h[2], h[3]};
        } else {
            low = width == 1 ? (floats){*grad} : *(const floats *)grad;
        }
        if (width == PIECE) high = *(const floats *)(grad + second);
        for (;; top--) {
            round_if(bf16, &low);
            round_if(bf16 && width == PIECE, &high);
            if (!top || meets[top - 1] > next) break;
            low += stack[top - 1][0];
            if (width == PIECE) high += stack[top - 1][1];
        }
        if (i + 1 == n) break;
        assert(top < MAX_LEVELS && terms[i].lane < terms[i + 1].lane);
        stack[top][0] = low;
        if (width == PIECE) stack[top][1] = high;
        meets[top++] = next;
    }
    if (width == 1) out[first] = low[0];
    if (width == HALF) *(half *)(out + first) = (half){low[0], low[1], low[2], low[3]};
    if (width > HALF) *(floats *)(out + first) = low;
    if (width == PIECE) *(floats *)(out + first + second) = high;
}

ALWAYS_INLINE void sum_pieces(const struct lane_term *terms, size_t n, size_t dim, bool bf16, float *out)
{
    size_t at = 0;
    for (; at + VECTOR < dim; at += PIECE) sum_piece(terms, n, dim, at, PIECE, bf16, out);
    for (; at + VECTOR <= dim; at += VECTOR) sum_piece(terms, n, dim, at, VECTOR, bf16, out);
    for (; at + HALF <= dim; at += HALF) sum_piece(terms, n, dim, at, HALF, bf16, out);
    for (; at < dim; at++) sum_piece(terms, n, dim, at, 1, bf16, out);
}

VECTOR_CLONES
void lane_sum(const struct lane_term *terms, size_t n, size_t dim, bool bf16, float *out)
{
    assert(n > 0);
    if (bf16)
        sum_pieces(terms, n, dim, true, out);
    else
        sum_pieces(terms, n, dim, false, out);
}
