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
/* Returns the scratch memory that this thread has given to gemm_lend_scratch(), or NULL. */
float *gemm_scratch(void);

/* The part of the thread's scratch space that is still free. */
struct scratch {
    float *next, *end;
};

/* Returns all of the thread's scratch space. The thread must have called gemm_lend_scratch(). */
static inline struct scratch scratch_whole(void)
{
    return (struct scratch){gemm_scratch(), gemm_scratch() + GEMM_SCRATCH};
}

/* Allocates the next bytes of the scratch space. They begin a cache line, and are followed by bytes whose use
 * AddressSanitizer reports. */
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
