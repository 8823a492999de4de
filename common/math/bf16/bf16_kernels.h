/* Inner loops of bf16_gemm, once per instruction set. */
#ifndef MTPS_MATH_BF16_BF16_KERNELS_H
#define MTPS_MATH_BF16_BF16_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/bf16/bf16.h"

enum {
    BF16_PANEL = 16,    /* columns of a panel of b */
    BF16_DEPTH = 32,    /* rows of b are padded to a multiple of it */
    BF16_MAX_ROWS = 32, /* of any kernels' block ... */
    BF16_MAX_COLS = 32  /* ... and columns */
};

/* c = a b for the rows and columns of a block. Panel j of b, from b + j ldb on, has for each
 * pair of its rows BF16_PANEL pairs, one a column, the first number in the lower half. */
struct bf16_block {
    size_t depth; /* columns of a */
    const uint16_t *a;
    const uint32_t *b;
    float *c;
    size_t lda, ldb, ldc;
    bool go_on;     /* sums start from c, not from 0 */
    bool one_panel; /* b ends after it; the rest of the block may be overwritten */
};

struct bf16_kernels {
    const char *name;
    size_t rows, cols; /* of a block of c; cols: whole panels */
    size_t depth;      /* that of a block is a multiple of it */
    bool (*runs_here)(void);
    /* Around all blocks of a product, in its thread; NULL: nothing to do. */
    void (*begin)(void);
    void (*end)(void);
    void (*block)(const struct bf16_block *t);
};

extern const struct bf16_kernels bf16_kernels_plain;
#if defined(__x86_64__)
extern const struct bf16_kernels bf16_kernels_amx, bf16_kernels_avx512, bf16_kernels_avx2;
#endif
/* All kernels of this build, best first, NULL at the end. */
extern const struct bf16_kernels *const bf16_kernels_all[];

/* ---- packing ---- */

static inline size_t bf16_round_up(size_t n, size_t multiple)
{
    return (n + multiple - 1) / multiple * multiple;
}

/* A matrix of bf16 or, where narrow is NULL, of floats. */
struct bf16_source {
    const float *wide;
    const uint16_t *narrow;
    size_t ld;
};

static inline struct bf16_source bf16_source_at(struct bf16_source x, size_t row,
                                                size_t col)
{
    if (x.narrow != NULL)
        x.narrow += row * x.ld + col;
    else
        x.wide += row * x.ld + col;
    return x;
}

/* to = a[m <= BF16_MAX_ROWS, k], with zeros up to whole blocks; trans: a is given as [k, m]. */
void bf16_pack_rows(const struct bf16_kernels *kernels, bool trans, size_t m, size_t k,
                    struct bf16_source a, uint32_t *to);

/* ---- the choice ---- */

/* Do they give the products of plain loops? */
bool bf16_kernels_right(const struct bf16_kernels *kernels);

#endif
