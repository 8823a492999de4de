#include "common/math/fmath.h"

#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

ALWAYS_INLINE double from_bits(uint64_t b)
{
    double x;
    memcpy(&x, &b, sizeof x);
    return x;
}

ALWAYS_INLINE uint64_t to_bits(double x)
{
    uint64_t b;
    memcpy(&b, &x, sizeof b);
    return b;
}

/* ln 2 in two parts. The first has 32 bits, so its product with an exponent is exact. */
static const double ln2_high = 0x1.62e42fee00000p-1, ln2_low = 0x1.a39ef35793c76p-33;

/* e^r - 1 - r for |r| <= ln 2 / 2 by its Taylor series, whose 14th term is below 2^-60. */
ALWAYS_INLINE double exp_tail(double r)
{
    double p = 1.0 / 87178291200.0;
    static const double inverse[] = {1.0 / 6227020800.0, 1.0 / 479001600.0, 1.0 / 39916800.0,
                                     1.0 / 3628800.0,    1.0 / 362880.0,    1.0 / 40320.0,
                                     1.0 / 5040.0,       1.0 / 720.0,       1.0 / 120.0,
                                     1.0 / 24.0,         1.0 / 6.0,         0.5};
    for (unsigned i = 0; i < sizeof inverse / sizeof *inverse; i++) p = p * r + inverse[i];
    return r * r * p;
}

/* p 2^n by two factors, so that results near 0 round once. */
ALWAYS_INLINE double scaled(double p, int n)
{
    int half = n / 2;
    return p * from_bits((uint64_t)(1023 + half) << 52) * from_bits((uint64_t)(1023 + n - half) << 52);
}

/* x = k ln 2 + r, |r| <= ln 2 / 2, e^x = 2^k e^r. r is exact to 2^-90. */
ALWAYS_INLINE double exp_of(double x)
{
    double k = floor(x * 0x1.71547652b82fep+0 + 0.5);
    double r = (x - k * ln2_high) - k * ln2_low;
    return scaled(1 + (r + exp_tail(r)), (int)k);
}

double fmath_exp(double x)
{
    if (x != x) return x;
    if (x > 709.782712893384) return INFINITY;
    if (x < -745.2) return 0;
    return exp_of(x);
}

/* x = 2^k m, sqrt(1/2) <= m < sqrt(2), for a finite x > 0. */
static double split(double x, int *k)
{
    *k = 0;
    if (x < 0x1p-1022) {
        x *= 0x1p54;
        *k = -54;
    }
    uint64_t b = to_bits(x);
    *k += (int)(b >> 52) - 1023;
    double m = from_bits((b & UINT64_C(0xfffffffffffff)) | UINT64_C(0x3ff0000000000000));
    if (m <= 0x1.6a09e667f3bcdp+0) return m;
    (*k)++;
    return m * 0.5;
}

/* (atanh(f) / f - 1) / s for s = f^2. */
ALWAYS_INLINE double atanh_tail(double s)
{
    double p = 0;
#pragma GCC unroll 11
    for (int i = 23; i >= 3; i -= 2) p = p * s + 1.0 / i;
    return p;
}

/* log(2^k m) with log m = 2 atanh(f), f = (m-1)/(m+1). */
ALWAYS_INLINE double log_of(double m, double k)
{
    double f = (m - 1) / (m + 1), s = f * f, p = atanh_tail(s);
    /* 2f + 2f s p; with d = m - 1: 2f = d - f d, exact enough where m is near 1. */
    double d = m - 1;
    return k * ln2_high + (d - (f * (d - 2 * s * p) - k * ln2_low));
}

double fmath_log(double x)
{
    if (x != x || x < 0) return NAN;
    if (x == 0) return -INFINITY;
    if (x == INFINITY) return x;
    int k;
    double m = split(x, &k);
    return log_of(m, k);
}

double fmath_log1p(double x)
{
    double u = 1 + x;
    if (u == 1 || !(x > -1) || u == INFINITY) return u == 1 ? x : fmath_log(u);
    return fmath_log(u) + (x - (u - 1)) / u; /* what rounding 1 + x lost */
}

/* k apart from log2 m, so that powers of two are exact and nothing above one falls
 * below it: floor(log2(x)) is a common feature. */
double fmath_log2(double x)
{
    if (!(x > 0 && x < INFINITY)) return fmath_log(x);
    int k;
    double m = split(x, &k);
    return k + log_of(m, 0) * 0x1.71547652b82fep+0;
}

double fmath_sigmoid(double z)
{
    if (z >= 0) return 1 / (1 + fmath_exp(-z));
    double e = fmath_exp(z);
    return e / (1 + e);
}

VECTOR_CLONES void fmath_sigmoids(size_t n, const float *z, float *p)
{
    const double far = 200; /* beyond it a float is 0 or 1 */
    for (size_t i = 0; i < n; i++) {
        double x = (double)z[i], e = exp_of(fabs(x) < far ? -fabs(x) : -far);
        p[i] = (float)((x >= 0 ? 1 : x < 0 ? e : x) / (1 + e));
    }
}

double fmath_softplus(double z)
{
    return z > 0 ? z + fmath_log1p(fmath_exp(-z)) : fmath_log1p(fmath_exp(z));
}

/* Without branches as far as 1 < 1 + e <= 2; the few others are computed again. */
VECTOR_CLONES void fmath_logistic_terms(size_t n, const double *z, double *e, double *log1p_e)
{
    const double far = 36;
    for (size_t i = 0; i < n; i++) e[i] = exp_of(fabs(z[i]) < far ? -fabs(z[i]) : -far);
    for (size_t i = 0; i < n; i++) {
        double u = 1 + e[i], k = u <= 0x1.6a09e667f3bcdp+0 ? 0 : 1;
        log1p_e[i] = log_of(u * (1 - 0.5 * k), k) + (e[i] - (u - 1)) / u;
    }
    for (size_t i = 0; i < n; i++) {
        if (fabs(z[i]) < far) continue;
        e[i] = fmath_exp(-fabs(z[i]));
        log1p_e[i] = fmath_log1p(e[i]);
    }
}

/* Near 0 by Kahan's 1 - u = -x (1 - u) / log(u): what rounding u = e^x lost cancels. */
double fmath_log1mexp(double x)
{
    double u = fmath_exp(x);
    if (u < 0.5) return fmath_log1p(-u);
    return fmath_log(u == 1 ? -x : (1 - u) * (x / fmath_log(u)));
}

/* ---- powers: x^y = e^(y log x). The exponent multiplies the error of log x, so that is
 * computed as the sum of two doubles. fma() is exact, and so the same in every libm. ---- */

struct wide {
    double high, low;
};

/* a + b without an error. */
static struct wide wide_sum(double a, double b)
{
    double sum = a + b, of_b = sum - a;
    return (struct wide){sum, (a - (sum - of_b)) + (b - of_b)};
}

static struct wide wide_log(double x)
{
    int k;
    double m = split(x, &k);
    struct wide below = wide_sum(m, 1);
    double f = (m - 1) / below.high, s = f * f;
    double f_low = (fma(-f, below.high, m - 1) - f * below.low) / below.high;
    struct wide most = wide_sum(k * ln2_high, 2 * f);
    double rest = 2 * (f * s * atanh_tail(s) + f_low * (1 + s));
    return wide_sum(most.high, rest + (most.low + k * ln2_low));
}

/* x is finite and above 0, and y is no NaN. */
static double positive_pow(double x, double y)
{
    struct wide of_x = wide_log(x);
    double high = y * of_x.high;
    if (!(fabs(high) < 750)) return x == 1 ? 1 : high > 0 ? INFINITY : 0;
    double low = fma(y, of_x.high, -high) + y * of_x.low;
    double k = floor(high * 0x1.71547652b82fep+0 + 0.5);
    struct wide r = wide_sum(high - k * ln2_high, low - k * ln2_low);
    struct wide most = wide_sum(1, r.high);
    double rest = exp_tail(r.high) + (most.low + r.low * most.high);
    return scaled(most.high + rest, (int)k);
}

double fmath_pow(double x, double y)
{
    if (y == 0 || x == 1) return 1;
    if (x != x || y != y) return NAN;
    bool whole = y == floor(y), odd = whole && y * 0.5 != floor(y * 0.5);
    double size = fabs(x), sign = odd ? copysign(1, x) : 1;
    if (size == 0 || size == INFINITY) return sign * ((size > 1) == (y > 0) ? INFINITY : 0);
    if (x < 0 && !whole) return NAN;
    if (y == 1) return x;
    if (y == 2) return x * x;
    if (y == -1) return 1 / x;
    return y == 0.5 ? sqrt(x) : sign * positive_pow(size, y);
}

/* ---- the normal quantile: a ratio of polynomials for the centre, the tail and the far tail ---- */

ALWAYS_INLINE double polynomial(const double c[8], double x)
{
    double p = c[7];
#pragma GCC unroll 7
    for (int i = 6; i >= 0; i--) p = p * x + c[i];
    return p;
}

/* q = p - 1/2 */
ALWAYS_INLINE bool is_central(double q)
{
    return fabs(q) <= 0.425;
}

ALWAYS_INLINE double central_quantile(double q)
{
    static const double a[] = {3.3871328727963666080, 133.14166789178437745, 1971.5909503065514427,
                               13731.693765509461125, 45921.953931549871457, 67265.770927008700853,
                               33430.575583588128105, 2509.0809287301226727};
    static const double b[] = {1.0, 42.313330701600911252, 687.18700749205790830,
                               5394.1960214247511077, 21213.794301586595867, 39307.895800092710610,
                               28729.085735721942674, 5226.4952788528545610};
    double r = 0.180625 - q * q;
    return q * polynomial(a, r) / polynomial(b, r);
}

/* r = sqrt(-log(the tail's probability)), up to 5. */
ALWAYS_INLINE double tail_quantile(double r)
{
    static const double c[] = {1.42343711074968357734, 4.63033784615654529590,
                               5.76949722146069140550, 3.64784832476320460504,
                               1.27045825245236838258, 0.241780725177450611770,
                               0.0227238449892691845833, 7.74545014278341407640e-4};
    static const double d[] = {1.0, 2.05319162663775882187, 1.67638483018380384940,
                               0.689767334985100004550, 0.148103976427480074590,
                               0.0151986665636164571966, 5.47593808499534494600e-4,
                               1.05075007164441684324e-9};
    return polynomial(c, r - 1.6) / polynomial(d, r - 1.6);
}

static double far_quantile(double r)
{
    static const double e[] = {6.65790464350110377720, 5.46378491116411436990,
                               1.78482653991729133580, 0.296560571828504891230,
                               0.0265321895265761230930, 0.00124266094738807843860,
                               2.71155556874348757815e-5, 2.01033439929228813265e-7};
    static const double f[] = {1.0, 0.599832206555887937690, 0.136929880922735805310,
                               0.0148753612908506148525, 7.86869131145613259100e-4,
                               1.84631831751005468180e-5, 1.42151175831644588870e-7,
                               2.04426310338993978564e-15};
    return polynomial(e, r - 5) / polynomial(f, r - 5);
}

double fmath_normal_quantile(double p)
{
    if (!(p > 0 && p < 1)) return p == 0 ? -INFINITY : p == 1 ? INFINITY : NAN;
    double q = p - 0.5;
    if (is_central(q)) return central_quantile(q);
    double r = sqrt(-fmath_log(q < 0 ? p : 1 - p));
    double x = r <= 5 ? tail_quantile(r) : far_quantile(r);
    return q < 0 ? -x : x;
}

/* The log of x / 2^scale for a normal x > 0, without branches. */
ALWAYS_INLINE double log_of_scaled(double x, double scale)
{
    uint64_t b = to_bits(x);
    double k = from_bits(b >> 52 | to_bits(0x1p52)) - (0x1p52 + 1023);
    double m = from_bits((b & UINT64_C(0xfffffffffffff)) | to_bits(1));
    double halved = m <= 0x1.6a09e667f3bcdp+0 ? 0 : 1;
    return log_of(m * (1 - 0.5 * halved), k + halved - scale);
}

ALWAYS_INLINE double log_of_normal(double x)
{
    return log_of_scaled(x, 0);
}

ALWAYS_INLINE bool is_positive_normal(double x)
{
    return (x >= 0x1p-1022) & (x < INFINITY);
}

VECTOR_CLONES void fmath_logs(size_t n, double *x)
{
    for (size_t i = 0; i < n; i++) {
        bool is_tiny = x[i] < 0x1p-1022;
        double u = x[i] * (is_tiny ? 0x1p54 : 1), usual = log_of_scaled(u, is_tiny ? 54 : 0);
        double limit = u == 0 ? -(double)INFINITY : u > 0 ? u : (double)NAN;
        x[i] = is_positive_normal(u) ? usual : limit;
    }
}

/* 1 + x is never subnormal, so the other cases need no second loop. */
VECTOR_CLONES void fmath_log1ps(size_t n, double *x)
{
    for (size_t i = 0; i < n; i++) {
        double u = 1 + x[i], usual = log_of_normal(u) + (x[i] - (u - 1)) / u;
        double limit = u == 0 ? -(double)INFINITY : u > 0 ? u : (double)NAN;
        x[i] = u == 1 ? x[i] : is_positive_normal(u) ? usual : limit;
    }
}

VECTOR_CLONES void fmath_exps(size_t n, double *x)
{
    for (size_t i = 0; i < n; i++) {
        bool is_in_range = (x[i] >= -745.2) & (x[i] <= 709.782712893384);
        double usual = exp_of(is_in_range ? x[i] : 0);
        x[i] = is_in_range ? usual : x[i] < 0 ? 0 : x[i] * (double)INFINITY;
    }
}

/* All values go through the centre's formula. The 15 % in the tails are then packed into
 * vectors of their own. */
VECTOR_CLONES void fmath_normal_quantiles(size_t n, const double *p, double *restrict x)
{
    enum { PIECE = 256, VECTOR = 8 };
    const double far = 1e-10; /* r is below 5 up to here */
    for (size_t i = 0; i < n; i++) x[i] = central_quantile(p[i] - 0.5);
    for (size_t first = 0; first < n; first += PIECE) {
        size_t at[PIECE], n_tail = 0, end = n - first < PIECE ? n : first + PIECE;
        double tail[PIECE + VECTOR], y[PIECE];
        for (size_t i = first; i < end; i++) {
            at[n_tail] = i;
            n_tail += !is_central(p[i] - 0.5);
        }
        for (size_t k = 0; k < n_tail; k++) {
            double low = p[at[k]], high = 1 - low;
            tail[k] = low < high ? low : high;
        }
        for (size_t k = 0; k < VECTOR; k++) tail[n_tail + k] = far;
        size_t padded = (n_tail + VECTOR - 1) / VECTOR * VECTOR;
        for (size_t k = 0; k < padded; k++) y[k] = tail_quantile(sqrt(-log_of_normal(tail[k])));
        for (size_t k = 0; k < n_tail; k++)
            x[at[k]] = tail[k] >= far ? copysign(y[k], p[at[k]] - 0.5) : fmath_normal_quantile(p[at[k]]);
    }
}

/* Taylor series about the nearest of 0 and 1/2, where |argument| <= pi / 4. */
double fmath_cos_pi(double x)
{
    double sign = 1;
    if (x > 0.5) {
        x = 1 - x;
        sign = -1;
    }
    bool swap = x > 0.25;
    double t = (swap ? 0.5 - x : x) * 3.14159265358979323846, s = t * t, p = 0;
    for (int i = 22; i >= 2; i -= 2) {
        int n = swap ? i + 1 : i;
        p = (1 - p) * s / (n * (n - 1));
    }
    return sign * (1 - p) * (swap ? t : 1);
}
