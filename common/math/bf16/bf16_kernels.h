/* The inner loops of the bf16 products, of which each instruction set has its own. */
#ifndef MTPS_MATH_BF16_BF16_KERNELS_H
#define MTPS_MATH_BF16_BF16_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/math/bf16/bf16.h"

enum {
    BF16_PANEL = 16,    /* columns of a panel of b */
    BF16_DEPTH = 32,    /* rows of b are padded to a multiple of it */
    BF16_MAX_ROWS = 32, /* the most rows of a block, for any kernels */
    BF16_MAX_COLS = 32  /* the most columns */
};

/* The arguments of c = a b for one block of c. Panel j of b starts at b + j * ldb. For every
 * two rows it has BF16_PANEL words, one per column, with the first row in the low half. */
struct bf16_block {
    size_t depth; /* columns of a */
    const uint16_t *a;
    const uint32_t *b;
    float *c;
    size_t lda, ldb, ldc;
    bool accumulate; /* sums start from c, not from 0 */
    bool one_panel;  /* b has one panel left; c's other columns are scratch */
};

struct bf16_kernels {
    const char *name;
    size_t rows, cols; /* of a block of c; cols is a multiple of BF16_PANEL */
    size_t depth;      /* a block's depth must be a multiple of this */
    bool (*runs_here)(void);
    /* The thread calls these before and after all blocks of a product. May be NULL. */
    void (*begin)(void);
    void (*end)(void);
    void (*block)(const struct bf16_block *t);
};

extern const struct bf16_kernels bf16_kernels_plain;
#if defined(__x86_64__)
extern const struct bf16_kernels bf16_kernels_amx, bf16_kernels_avx512, bf16_kernels_avx2;
#endif
/* All kernels of this build, fastest first. The list ends with NULL. */
extern const struct bf16_kernels *const bf16_kernels_all[];

/* ---- packing ---- */

static inline size_t bf16_round_up(size_t n, size_t multiple)
{
    return (n + multiple - 1) / multiple * multiple;
}

/* A matrix that is stored as bf16, or as f32 if `narrow` is NULL. */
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

/* Packs a[m, k] and pads it with zeros to whole blocks. m is at most BF16_MAX_ROWS. With
 * `trans`, a is given as [k, m]. */
void bf16_pack_rows(const struct bf16_kernels *kernels, bool trans, size_t m, size_t k,
                    struct bf16_source a, uint32_t *to);

/* ---- choosing the kernels ---- */

/* Tells whether a sample product agrees with plain loops, up to rounding. */
bool bf16_kernels_self_test(const struct bf16_kernels *kernels);

#endif
