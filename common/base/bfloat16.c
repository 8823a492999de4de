#include "common/base/bfloat16.h"

/* Rounds x, which is no NaN, to the nearest bfloat16. Faster than rounded(). */
ALWAYS_INLINE float nearest(float x)
{
    return bfloat16_value(bfloat16_upper_of_number(x));
}

ALWAYS_INLINE float rounded(float x)
{
    return bfloat16_value(bfloat16_upper(x));
}

VECTOR_CLONES
void bfloat16_round(size_t n, float *x)
{
    for (size_t i = 0; i < n; i++) x[i] = rounded(x[i]);
}

ALWAYS_INLINE float widened(uint16_t x)
{
    return bfloat16_value((uint32_t)x << 16);
}

ALWAYS_INLINE void narrow(size_t n, const float *x, uint16_t *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = (uint16_t)(bfloat16_upper(x[i]) >> 16);
}

/* Rounds floats to 16 bits, and prefetches the output. That is often a message buffer, which has left the cache
 * since the last step. The processor's own prefetching starts anew in each small page, and reaches half the speed. */
NARROWING_CLONES
void bfloat16_from_floats(size_t n, const float *x, uint16_t *restrict y)
{
    enum { LINE = 32, AHEAD = 1024 }; /* a cache line and the prefetch distance, in elements of y */
    size_t at = 0;
    for (; at + AHEAD + LINE <= n; at += LINE) {
        PREFETCH(x + at + AHEAD);
        PREFETCH(x + at + AHEAD + LINE / 2);
        PREFETCH(y + at + AHEAD);
        narrow(LINE, x + at, y + at);
    }
    narrow(n - at, x + at, y + at);
}

VECTOR_CLONES
void bfloat16_add_both(size_t n, const float *x, float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = nearest(nearest(x[i]) + nearest(y[i]));
}

VECTOR_CLONES
void bfloat16_add(size_t n, const float *x, float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = rounded(x[i] + y[i]);
}

VECTOR_CLONES
void bfloat16_sum(size_t n, const float *a, const float *b, float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = rounded(a[i] + b[i]);
}

NARROWING_CLONES
void bfloat16_sum_narrow(size_t n, const uint16_t *a, const uint16_t *b, float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = rounded(widened(a[i]) + widened(b[i]));
}

NARROWING_CLONES
void bfloat16_copy_rounded(size_t n, const float *x, float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = rounded(x[i]);
}

NARROWING_CLONES
void bfloat16_to_floats(size_t n, const uint16_t *x, float *restrict out)
{
    for (size_t i = 0; i < n; i++) out[i] = widened(x[i]);
}

VECTOR_CLONES
void bfloat16_stochastic(size_t n, const float *restrict x, uint64_t seed, uint16_t *restrict out)
{
    for (size_t i = 0; i < n; i++) out[i] = bfloat16_stochastic_of(x[i], seed, (uint32_t)i);
}
