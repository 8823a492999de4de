/* Body of the kernels of chain_gemm. The including file defines
 *   VW                     floats per vector
 *   V                      vector type
 *   LOAD STORE ZERO BROADCAST FMA ADD
 *   VECTORS, WIDE_VECTORS  vectors of a panel for several rows, for one row: so many
 *                          that accumulators and a row of b fit the registers
 *   KERNELS, NAME          the table's identifier and name
 *   RUNS_HERE()            whether this machine has the instructions */
#include "common/base/compiler.h"
#include "common/math/chain/chain_kernels.h"

/* `rows` rows by `vectors` vectors: accumulators stay in registers, k runs once. */
ALWAYS_INLINE void tile(const struct chain_panel *t, const size_t rows, const size_t vectors,
                        const float *a, float *c)
{
    V s[CHAIN_ROWS][WIDE_VECTORS];
    const float *from = t->start ? t->start : c;
    const size_t ld_from = t->start ? 0 : t->ldc;
#pragma GCC unroll 8
    for (size_t i = 0; i < rows; i++)
#pragma GCC unroll 8
        for (size_t j = 0; j < vectors; j++)
            s[i][j] = t->go_on ? LOAD(from + i * ld_from + j * VW) : (V)ZERO();
#pragma GCC unroll 8
    for (size_t i = 0; i < rows; i++) PREFETCH(c + (rows + i) * t->ldc);
    const float *b = t->b;
    const size_t lda = t->lda, ldb = t->ldb;
#pragma GCC unroll 2
    for (const float *end = a + t->k; a != end; a++, b += ldb) {
        V y[WIDE_VECTORS];
#pragma GCC unroll 8
        for (size_t j = 0; j < vectors; j++) y[j] = LOAD(b + j * VW);
#pragma GCC unroll 8
        for (size_t i = 0; i < rows; i++) {
            V x = BROADCAST(a[i * lda]);
#pragma GCC unroll 8
            for (size_t j = 0; j < vectors; j++) s[i][j] = FMA(x, y[j], s[i][j]);
        }
    }
#pragma GCC unroll 8
    for (size_t i = 0; i < rows; i++)
#pragma GCC unroll 8
        for (size_t j = 0; j < vectors; j++) {
            if (t->bias) s[i][j] = ADD(s[i][j], LOAD(t->bias + j * VW));
            STORE(c + i * t->ldc + j * VW, s[i][j]);
        }
}

ALWAYS_INLINE void rows_of(const struct chain_panel *t, size_t m, const size_t vectors)
{
    const float *a = t->a;
    float *c = t->c;
    for (; m >= 6; m -= 6, a += 6 * t->lda, c += 6 * t->ldc) tile(t, 6, vectors, a, c);
    switch (m) {
    case 5: tile(t, 5, vectors, a, c); break;
    case 4: tile(t, 4, vectors, a, c); break;
    case 3: tile(t, 3, vectors, a, c); break;
    case 2: tile(t, 2, vectors, a, c); break;
    case 1: tile(t, 1, vectors, a, c); break;
    }
}

static void panel(const struct chain_panel *t, size_t m, size_t cols)
{
    switch (cols / VW) {
    case 1: rows_of(t, m, 1); break;
    case 2: rows_of(t, m, 2); break;
#if VECTORS >= 4
    case 3: rows_of(t, m, 3); break;
    case 4: rows_of(t, m, 4); break;
#endif
    default: /* one row */ tile(t, 1, WIDE_VECTORS, t->a, t->c);
    }
}

static bool runs_here(void)
{
    return RUNS_HERE();
}

const struct chain_kernels KERNELS = {
    NAME, VW, VECTORS * VW, WIDE_VECTORS * VW, runs_here, panel,
};
