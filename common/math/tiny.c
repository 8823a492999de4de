#include "common/math/tiny.h"

#include "common/math/vec_impl.h"

VECTOR_CLONES void tiny_flush_values(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = tiny_flush(x[i]);
}

VECTOR_CLONES void tiny_flush_states(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = tiny_flush_state(x[i]);
}

/* Scoring asks this of every row that it reads. So the lanes of a vector are joined only once, after
 * the last row. */
VECTOR_CLONES bool tiny_in_rows(size_t n, size_t dim, const float *const *rows)
{
    enum { LANES = 8 };
    const size_t whole = dim / LANES * LANES;
    uint32_t found[LANES] = {0}, any = 0;
    for (size_t at = 0; at < whole; at += LANES)
        for (size_t i = 0; i < n; i++)
#pragma GCC unroll 1 /* a loop becomes one vector instruction; unrolled it does not */
            for (size_t j = 0; j < LANES; j++)
                found[j] |= tiny_bits(rows[i][at + j], TINY_VALUE);
    for (size_t at = whole; at < dim; at++)
        for (size_t i = 0; i < n; i++) any |= tiny_bits(rows[i][at], TINY_VALUE);
    for (size_t j = 0; j < LANES; j++) any |= found[j];
    return any != 0;
}
