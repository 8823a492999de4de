#include "common/math/tiny.h"

#include <stdint.h>
#include <string.h>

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

/* Scoring calls this for every row that it reads, so it must be fast. The SIMD lanes of the result are combined only
 * once, after the last row. It compares by subtracting and shifting, which the compiler can vectorise at any width. */
VECTOR_CLONES bool tiny_in_rows(size_t n, size_t dim, const float *const *rows)
{
    enum { LANES = 8 };
    typedef int32_t lanes LOOSE_VECTOR_OF(LANES * sizeof(int32_t));
    const size_t whole = dim / LANES * LANES;
    int32_t least;
    memcpy(&least, &(float){TINY_VALUE}, sizeof least);
    lanes found = {0};
    for (size_t at = 0; at < whole; at += LANES)
        for (size_t i = 0; i < n; i++) {
            const lanes size = *(const lanes *)(rows[i] + at) & INT32_MAX;
            found |= size & ((size - least) >> 31);
        }
    int32_t any = 0;
    for (size_t j = 0; j < LANES; j++) any |= found[j];
    for (size_t at = whole; at < dim; at++)
        for (size_t i = 0; i < n; i++) any |= tiny_flush(rows[i][at]) != rows[i][at];
    return any != 0;
}
