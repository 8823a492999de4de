/* bfloat16: the upper 16 bits of a float, so the same range with 8 bits of precision.
 *
 * Rounding is to the nearest value, ties to even, with a relative error of at most 2^-8.
 * Values beyond the largest become infinite, NaN stays NaN, and rounding twice changes
 * nothing. Messages, tables and matrix products all round with this file, on the CPU and on the card. */
#ifndef MTPS_BASE_BFLOAT16_H
#define MTPS_BASE_BFLOAT16_H

#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

/* NARROWING_CLONES compiles a loop over 16-bit elements for several instruction sets, as VECTOR_CLONES does for
 * other loops. The basic AVX-512F has no 16-bit instructions, and only gcc 12 or later can dispatch on the AVX-512
 * extensions that have them. */
#if !defined(__x86_64__) || defined(MTPS_NO_CLONES)
#define NARROWING_CLONES
#elif __GNUC__ >= 12 && !defined(__clang__)
#define NARROWING_CLONES __attribute__((target_clones("arch=x86-64-v4", "avx2", "default")))
#else
#define NARROWING_CLONES __attribute__((target_clones("avx2", "default")))
#endif

/* ---- one value; inline, so that the caller's loop becomes vector code ---- */

/* Rounds x, which is no NaN, to a bfloat16 in the upper 16 bits of the result. The lower 16 bits mean nothing. */
ALWAYS_INLINE uint32_t bfloat16_upper_of_number(float x)
{
    uint32_t u;
    memcpy(&u, &x, sizeof u);
    return u + 0x7fffu + (u >> 16 & 1);
}

/* Rounds any x, even NaN, to a bfloat16 in the upper 16 bits of the result. A NaN gets its quiet bit, or dropping
 * its lower bits might leave an infinity. */
ALWAYS_INLINE uint32_t bfloat16_upper(float x)
{
    uint32_t u;
    memcpy(&u, &x, sizeof u);
    return isnan(x) ? u | 0x400000u : bfloat16_upper_of_number(x);
}

/* The value of the upper half of u. */
ALWAYS_INLINE float bfloat16_value(uint32_t u)
{
    float x;
    u &= 0xffff0000u;
    memcpy(&x, &u, sizeof x);
    return x;
}

/* Returns element i of bfloat16_stochastic(). It adds a random number below the last bit that is kept, and truncates.
 * The numbers are those of "lowbias32" (Chris Wellons, hash-prospector, public domain) along a Weyl sequence. */
ALWAYS_INLINE uint16_t bfloat16_stochastic_of(float x, uint64_t seed, uint32_t i)
{
    uint32_t u, r = (uint32_t)seed + i * ((uint32_t)(seed >> 32) | 1);
    r ^= r >> 16;
    r *= 0x7feb352du;
    r ^= r >> 15;
    r *= 0x846ca68bu;
    r ^= r >> 16;
    memcpy(&u, &x, sizeof u);
    return (uint16_t)((u + (r & 0xffffu)) >> 16);
}

/* ---- vectors of n values ---- */

void bfloat16_round(size_t n, float *x);               /* x = round(x) */
void bfloat16_add(size_t n, const float *x, float *y); /* y = round(x + y) */
/* y = round(x) */
void bfloat16_copy_rounded(size_t n, const float *x, float *y);
/* y = round(a + b) */
void bfloat16_sum(size_t n, const float *a, const float *b, float *y);
/* y = round(a + b), of terms in 16 bits */
void bfloat16_sum_narrow(size_t n, const uint16_t *a, const uint16_t *b, float *y);
/* y = round(round(x) + round(y)) in one pass; x and y are finite, and so is their sum. */
void bfloat16_add_both(size_t n, const float *x, float *y);

/* Floats to 16 bits, rounded, and back, which is exact. */
void bfloat16_from_floats(size_t n, const float *x, uint16_t *out);
void bfloat16_to_floats(size_t n, const uint16_t *x, float *out);

/* Stochastic rounding of finite floats: to one of the two neighbours, so that the mean over
 * seeds is x. The result depends on x[i], i and the seed alone. */
void bfloat16_stochastic(size_t n, const float *x, uint64_t seed, uint16_t *out);

#endif
