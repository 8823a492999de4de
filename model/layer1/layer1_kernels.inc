/* Body of the kernels. The including file includes a header of common/math/simd, and defines
 * KERNELS, the table's identifier. Every sum is one chain in a fixed order, so the bits do not
 * depend on the width of vectors. */
#include "common/base/compiler.h"
#include "common/base/smaller.h"
#include "model/layer1/layer1_kernels.h"

enum {
    MAX_VECTORS = KERNEL_COLS / SIMD_WIDTH,
    LINE = 16, /* floats of a cache line; columns are a multiple of it */
    AHEAD = 16, /* rows of y between a prefetch and its use */
    SUMS = SIMD_REGISTERS / 2, /* vectors of y that stay in registers */
    MAX_EXAMPLES = 8,          /* whose rows are added side by side */
};

#define EACH(i, n) _Pragma("GCC unroll 16") for (size_t i = 0; i < (n); i++)

/* Calls f(vectors, ...) with the vectors of a block as a constant. */
#define WITH_VECTORS(cols, f, ...)                                                       \
    ((cols) == 64   ? f(64 / SIMD_WIDTH, __VA_ARGS__)                                            \
     : (cols) == 48 ? f(48 / SIMD_WIDTH, __VA_ARGS__)                                    \
     : (cols) == 32 ? f(32 / SIMD_WIDTH, __VA_ARGS__)                                            \
                    : f(16 / SIMD_WIDTH, __VA_ARGS__))

/* ---- forward ---- */

/* The examples [s, s + n) go through the features together, without a branch that depends on
 * their ids. */
ALWAYS_INLINE void gather_examples(const size_t vectors, const size_t n, struct kernel_group g,
                                   size_t s, struct kernel_sums y)
{
    const size_t cols = vectors * SIMD_WIDTH;
    simd acc[MAX_EXAMPLES][MAX_VECTORS];
    EACH(r, n) {
        const float *from = y.from + (s + r) * y.ld_from;
        EACH(j, cols / LINE) PREFETCH(y.to + (s + r + AHEAD) * y.ld_to + j * LINE);
        EACH(j, vectors) acc[r][j] = simd_add(simd_load(from + j * SIMD_WIDTH),
                                              simd_load(g.common + j * SIMD_WIDTH));
    }
    for (const struct kernel_feature *f = g.features; f < g.features + g.n; f++)
        EACH(r, n) {
            const float *from = f->p + f->idx[s + r] * cols;
            KEEP_IN_REGISTER(from); /* an indexed address costs an operation for each load */
            EACH(j, vectors) acc[r][j] = simd_add(acc[r][j], simd_load(from + j * SIMD_WIDTH));
        }
    EACH(r, n) EACH(j, vectors) simd_store(y.to + (s + r) * y.ld_to + j * SIMD_WIDTH, acc[r][j]);
}

ALWAYS_INLINE void gather_block(const size_t vectors, struct kernel_group g, struct kernel_sums y)
{
    const size_t n = vectors > SUMS ? 1 : smaller(SUMS / vectors, MAX_EXAMPLES);
    size_t s = 0;
    for (; s + n <= g.B; s += n) gather_examples(vectors, n, g, s, y);
    for (; s < g.B; s++) gather_examples(vectors, 1, g, s, y);
}

static void gather(const struct kernel_group *group, size_t cols, struct kernel_sums y)
{
    WITH_VECTORS(cols, gather_block, *group, y);
}

ALWAYS_INLINE void gather_lists_block(const size_t vectors, const struct kernel_lists l,
                                      const float *p, float *y, size_t ldy)
{
    for (size_t s = 0; s < l.B; s++, y += ldy) {
        if (l.off[s] == l.off[s + 1]) continue;
        simd acc[MAX_VECTORS], times = simd_all(l.scale ? l.scale[s] : 1.0f);
        EACH(j, vectors) acc[j] = simd_all(0);
        for (uint32_t o = l.off[s]; o < l.off[s + 1]; o++) {
            const float *from = p + (size_t)l.idx[o] * vectors * SIMD_WIDTH;
            if (l.factor) {
                simd weight = simd_all(l.factor[o]);
                EACH(j, vectors) acc[j] = simd_fma(weight, simd_load(from + j * SIMD_WIDTH), acc[j]);
            } else {
                EACH(j, vectors) acc[j] = simd_add(acc[j], simd_load(from + j * SIMD_WIDTH));
            }
        }
        EACH(j, vectors) simd_store(y + j * SIMD_WIDTH, simd_fma(times, acc[j], simd_load(y + j * SIMD_WIDTH)));
    }
}

static void gather_lists(const struct kernel_lists *lists, const float *p, size_t cols, float *y, size_t ldy)
{
    WITH_VECTORS(cols, gather_lists_block, *lists, p, y, ldy);
}

/* ---- backward ---- */

ALWAYS_INLINE void sum_block(const size_t vectors, const bool weighted, const struct kernel_ids ids,
                             const float *dy, size_t ldy, float *s)
{
    for (size_t u = 0; u < ids.n; u++, s += vectors * SIMD_WIDTH) {
        simd acc[MAX_VECTORS];
        EACH(j, vectors) acc[j] = simd_all(0);
        for (size_t o = ids.t_off[u]; o < ids.t_off[u + 1]; o++) {
            const float *from = dy + ids.t_row[o] * ldy;
            KEEP_IN_REGISTER(from);
            if (weighted) {
                simd factor = simd_all(ids.factor ? ids.factor[o] : ids.scale[ids.t_row[o]]);
                EACH(j, vectors) acc[j] = simd_fma(factor, simd_load(from + j * SIMD_WIDTH), acc[j]);
            } else {
                EACH(j, vectors) acc[j] = simd_add(acc[j], simd_load(from + j * SIMD_WIDTH));
            }
        }
        EACH(j, vectors) simd_store(s + j * SIMD_WIDTH, acc[j]);
    }
}

static void sum(const struct kernel_ids *ids, const float *dy, size_t ldy, size_t cols, float *s)
{
    if (ids->factor || ids->scale)
        WITH_VECTORS(cols, sum_block, true, *ids, dy, ldy, s);
    else
        WITH_VECTORS(cols, sum_block, false, *ids, dy, ldy, s);
}

const struct layer1_kernels KERNELS = {gather, gather_lists, sum};
