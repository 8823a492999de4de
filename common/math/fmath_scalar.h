/* The formulas of exp, log, log1p and the normal quantile for one double. The CPU and the card both compile this
 * file, and get the same bits. common/math/fmath.h states the errors, and is what other code of the CPU calls. */
#ifndef MTPS_MATH_FMATH_SCALAR_H
#define MTPS_MATH_FMATH_SCALAR_H

#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

ALWAYS_INLINE double scalar_from_bits(uint64_t b)
{
    double x;
    memcpy(&x, &b, sizeof x);
    return x;
}

ALWAYS_INLINE uint64_t scalar_to_bits(double x)
{
    uint64_t b;
    memcpy(&b, &x, sizeof b);
    return b;
}

/* ln 2 in two parts. The first has 32 bits, so its product with an exponent is exact. */
#define SCALAR_LN2_HIGH 0x1.62e42fee00000p-1
#define SCALAR_LN2_LOW 0x1.a39ef35793c76p-33

/* e^r - 1 - r for |r| <= ln 2 / 2 by its Taylor series, whose 14th term is below 2^-60. */
ALWAYS_INLINE double scalar_exp_tail(double r)
{
    double p = 1.0 / 87178291200.0;
    static const double inverse[] = {1.0 / 6227020800.0, 1.0 / 479001600.0, 1.0 / 39916800.0, 1.0 / 3628800.0,
                                     1.0 / 362880.0,     1.0 / 40320.0,     1.0 / 5040.0,     1.0 / 720.0,
                                     1.0 / 120.0,        1.0 / 24.0,        1.0 / 6.0,        0.5};
    for (unsigned i = 0; i < sizeof inverse / sizeof *inverse; i++) p = p * r + inverse[i];
    return r * r * p;
}

/* p 2^n by two factors, so that results near 0 round once. */
ALWAYS_INLINE double scalar_scaled(double p, int n)
{
    int half = n / 2;
    return p * scalar_from_bits((uint64_t)(1023 + half) << 52) * scalar_from_bits((uint64_t)(1023 + n - half) << 52);
}

/* x = k ln 2 + r, |r| <= ln 2 / 2, e^x = 2^k e^r. r is exact to 2^-90. */
ALWAYS_INLINE double scalar_exp_in_range(double x)
{
    double k = floor(x * 0x1.71547652b82fep+0 + 0.5);
    double r = (x - k * SCALAR_LN2_HIGH) - k * SCALAR_LN2_LOW;
    return scalar_scaled(1 + (r + scalar_exp_tail(r)), (int)k);
}

static inline double scalar_exp(double x)
{
    if (x != x) return x;
    if (x > 709.782712893384) return INFINITY;
    if (x < -745.2) return 0;
    return scalar_exp_in_range(x);
}

/* x = 2^k m, sqrt(1/2) <= m < sqrt(2), for a finite x > 0. */
static inline double scalar_split(double x, int *k)
{
    *k = 0;
    if (x < 0x1p-1022) {
        x *= 0x1p54;
        *k = -54;
    }
    uint64_t b = scalar_to_bits(x);
    *k += (int)(b >> 52) - 1023;
    double m = scalar_from_bits((b & UINT64_C(0xfffffffffffff)) | UINT64_C(0x3ff0000000000000));
    if (m <= 0x1.6a09e667f3bcdp+0) return m;
    (*k)++;
    return m * 0.5;
}

/* (atanh(f) / f - 1) / s for s = f^2. */
ALWAYS_INLINE double scalar_atanh_tail(double s)
{
    double p = 0;
#pragma GCC unroll 11
    for (int i = 23; i >= 3; i -= 2) p = p * s + 1.0 / i;
    return p;
}

/* log(2^k m) with log m = 2 atanh(f), f = (m-1)/(m+1). */
ALWAYS_INLINE double scalar_log_of_parts(double m, double k)
{
    double f = (m - 1) / (m + 1), s = f * f, p = scalar_atanh_tail(s);
    /* 2f + 2f s p; with d = m - 1: 2f = d - f d, exact enough where m is near 1. */
    double d = m - 1;
    return k * SCALAR_LN2_HIGH + (d - (f * (d - 2 * s * p) - k * SCALAR_LN2_LOW));
}

static inline double scalar_log(double x)
{
    if (x != x || x < 0) return NAN;
    if (x == 0) return -INFINITY;
    if (x == INFINITY) return x;
    int k;
    double m = scalar_split(x, &k);
    return scalar_log_of_parts(m, k);
}

static inline double scalar_log1p(double x)
{
    double u = 1 + x;
    if (u == 1 || !(x > -1) || u == INFINITY) return u == 1 ? x : scalar_log(u);
    return scalar_log(u) + (x - (u - 1)) / u; /* what rounding 1 + x lost */
}

/* ---- the normal quantile: a ratio of polynomials for the centre, the tail and the far tail ---- */

ALWAYS_INLINE double scalar_polynomial(const double c[8], double x)
{
    double p = c[7];
#pragma GCC unroll 7
    for (int i = 6; i >= 0; i--) p = p * x + c[i];
    return p;
}

/* q = p - 1/2 */
ALWAYS_INLINE bool scalar_is_central(double q)
{
    return fabs(q) <= 0.425;
}

ALWAYS_INLINE double scalar_central_quantile(double q)
{
    static const double a[] = {3.3871328727963666080, 133.14166789178437745, 1971.5909503065514427,
                               13731.693765509461125, 45921.953931549871457, 67265.770927008700853,
                               33430.575583588128105, 2509.0809287301226727};
    static const double b[] = {1.0,
                               42.313330701600911252,
                               687.18700749205790830,
                               5394.1960214247511077,
                               21213.794301586595867,
                               39307.895800092710610,
                               28729.085735721942674,
                               5226.4952788528545610};
    double r = 0.180625 - q * q;
    return q * scalar_polynomial(a, r) / scalar_polynomial(b, r);
}

/* r = sqrt(-log(the tail's probability)), up to 5. */
ALWAYS_INLINE double scalar_tail_quantile(double r)
{
    static const double c[] = {1.42343711074968357734,   4.63033784615654529590,   5.76949722146069140550,
                               3.64784832476320460504,   1.27045825245236838258,   0.241780725177450611770,
                               0.0227238449892691845833, 7.74545014278341407640e-4};
    static const double d[] = {1.0,
                               2.05319162663775882187,
                               1.67638483018380384940,
                               0.689767334985100004550,
                               0.148103976427480074590,
                               0.0151986665636164571966,
                               5.47593808499534494600e-4,
                               1.05075007164441684324e-9};
    return scalar_polynomial(c, r - 1.6) / scalar_polynomial(d, r - 1.6);
}

static inline double scalar_far_quantile(double r)
{
    static const double e[] = {6.65790464350110377720,    5.46378491116411436990,   1.78482653991729133580,
                               0.296560571828504891230,   0.0265321895265761230930, 0.00124266094738807843860,
                               2.71155556874348757815e-5, 2.01033439929228813265e-7};
    static const double f[] = {1.0,
                               0.599832206555887937690,
                               0.136929880922735805310,
                               0.0148753612908506148525,
                               7.86869131145613259100e-4,
                               1.84631831751005468180e-5,
                               1.42151175831644588870e-7,
                               2.04426310338993978564e-15};
    return scalar_polynomial(e, r - 5) / scalar_polynomial(f, r - 5);
}

static inline double scalar_normal_quantile(double p)
{
    if (!(p > 0 && p < 1)) return p == 0 ? -INFINITY : p == 1 ? INFINITY : NAN;
    double q = p - 0.5;
    if (scalar_is_central(q)) return scalar_central_quantile(q);
    double r = sqrt(-scalar_log(q < 0 ? p : 1 - p));
    double x = r <= 5 ? scalar_tail_quantile(r) : scalar_far_quantile(r);
    return q < 0 ? -x : x;
}

#endif
