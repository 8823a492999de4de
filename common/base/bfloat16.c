#include "common/base/bfloat16.h"

#include <string.h>

#include "common/base/compiler.h"

ALWAYS_INLINE uint32_t bits_of(float x)
{
    uint32_t u;
    memcpy(&u, &x, sizeof u);
    return u;
}

ALWAYS_INLINE float upper_half(uint32_t u)
{
    float x;
    u &= 0xffff0000u;
    memcpy(&x, &u, sizeof x);
    return x;
}

/* Of anything but NaN. */
ALWAYS_INLINE float nearest(float x)
{
    uint32_t u = bits_of(x);
    return upper_half(u + 0x7fffu + (u >> 16 & 1));
}

ALWAYS_INLINE float rounded(float x)
{
    uint32_t u = bits_of(x), quiet = u | 0x400000u;
    return upper_half((u & 0x7fffffffu) > 0x7f800000u ? quiet : bits_of(nearest(x)));
}

VECTOR_CLONES
void bfloat16_round(size_t n, float *x)
{
    for (size_t i = 0; i < n; i++) x[i] = rounded(x[i]);
}

VECTOR_CLONES
void bfloat16_from_floats(size_t n, const float *x, uint16_t *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] = (uint16_t)(bits_of(rounded(x[i])) >> 16);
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

VECTOR_CLONES
void bfloat16_pack(size_t n, const float *x, uint16_t *restrict out)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u;
        memcpy(&u, &x[i], sizeof u);
        out[i] = (uint16_t)(u >> 16);
    }
}

VECTOR_CLONES
void bfloat16_to_floats(size_t n, const uint16_t *x, float *restrict out)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u = (uint32_t)x[i] << 16;
        memcpy(&out[i], &u, sizeof u);
    }
}
