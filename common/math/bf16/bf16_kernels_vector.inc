/* The body that the vector bf16 kernels share. The including file defines
 *   VW                     columns per vector; a column holds a pair of numbers
 *   V, PAIRS               vector of sums, vector of pairs
 *   LOAD STORE LOAD_PAIRS
 *   BROADCAST_PAIR(x)      the pair x in every column
 *   DOT(s, x, y)           s + the products of both numbers of the pairs
 *   ROWS, VECTORS          the size of a block; its sums and a row of b must fit in registers
 *   KERNELS, NAME, RUNS_HERE() */
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/bf16/bf16_kernels.h"

#define UNROLLED(i, n) _Pragma("GCC unroll 16") for (size_t i = 0; i < (n); i++)

ALWAYS_INLINE void block_of(const size_t vectors, struct bf16_block t)
{
    V s[ROWS][VECTORS];
    UNROLLED(i, ROWS) UNROLLED(j, vectors)
        s[i][j] = t.accumulate ? LOAD(t.c + i * t.ldc + j * VW) : (V){0};
    for (size_t p = 0; p < t.depth; p += 2, t.b += BF16_PANEL) {
        PAIRS y[VECTORS];
        UNROLLED(j, vectors)
            y[j] = LOAD_PAIRS(t.b + j * VW / BF16_PANEL * t.ldb + j * VW % BF16_PANEL);
        UNROLLED(i, ROWS) {
            uint32_t pair;
            memcpy(&pair, t.a + i * t.lda + p, sizeof pair);
            PAIRS x = BROADCAST_PAIR(pair);
            UNROLLED(j, vectors) s[i][j] = DOT(s[i][j], x, y[j]);
        }
    }
    UNROLLED(i, ROWS) UNROLLED(j, vectors) STORE(t.c + i * t.ldc + j * VW, s[i][j]);
}

static void block(const struct bf16_block *t)
{
    if (VECTORS * VW > BF16_PANEL && t->one_panel)
        block_of(BF16_PANEL / VW, *t);
    else
        block_of(VECTORS, *t);
}

static bool runs_here(void)
{
    return RUNS_HERE();
}

const struct bf16_kernels KERNELS = {
    .name = NAME, .rows = ROWS, .cols = VECTORS * VW, .depth = 2,
    .runs_here = runs_here, .block = block};
