/* Scratch space for large matrix products (gemm.h and bf16.h). With it, a product copies its
 * operands in blocks that fit the caches. Without it, a product is slower, and has the same bits. */
#ifndef MTPS_MATH_GEMM_SCRATCH_H
#define MTPS_MATH_GEMM_SCRATCH_H

#include <assert.h>

#include "common/base/red_zone.h"

enum { GEMM_SCRATCH = 176 * 1024 }; /* floats in a thread's scratch memory */

/* Lends scratch[GEMM_SCRATCH], aligned to 64 bytes, to all products of the calling thread.
 * NULL takes it back. */
void gemm_lend_scratch(float *scratch);
/* Returns what the calling thread has lent, or NULL. */
float *gemm_scratch(void);

/* What a product has not yet taken of the thread's scratch space. */
struct scratch {
    float *next, *end;
};

/* Returns all of the scratch space. The calling thread must have lent one. */
static inline struct scratch scratch_whole(void)
{
    return (struct scratch){gemm_scratch(), gemm_scratch() + GEMM_SCRATCH};
}

/* Takes the next piece of the space. It begins a cache line, and a red zone follows it. */
static inline void *scratch_take(struct scratch *s, size_t bytes)
{
    enum { LINE_BYTES = 64 };
    float *piece = s->next;
    const size_t lines = (bytes + LINE_BYTES - 1) / LINE_BYTES;
    s->next += lines * LINE_BYTES / sizeof(float) + RED_ZONE_FLOATS;
    assert(s->next <= s->end);
    red_zone_clear(piece, bytes);
    red_zone_mark((char *)piece + bytes, (size_t)(s->next - piece) * sizeof(float) - bytes);
    return piece;
}

#endif
