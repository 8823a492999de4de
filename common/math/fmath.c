#include "common/math/fmath.h"

#include <math.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/compiler.h"
#include "common/math/fmath_scalar.h"

double fmath_exp(double x)
{
    return scalar_exp(x);
}

double fmath_log(double x)
{
    return scalar_log(x);
}

double fmath_log1p(double x)
{
    return scalar_log1p(x);
}

/* k apart from log2 m, so that powers of two are exact and nothing above one falls
 * below it: floor(log2(x)) is a common feature. */
double fmath_log2(double x)
{
    if (!(x > 0 && x < INFINITY)) return fmath_log(x);
    int k;
    double m = scalar_split(x, &k);
    return k + scalar_log_of_parts(m, 0) * 0x1.71547652b82fep+0;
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
        double x = (double)z[i], e = scalar_exp_in_range(fabs(x) < far ? -fabs(x) : -far);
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
    for (size_t i = 0; i < n; i++) e[i] = scalar_exp_in_range(fabs(z[i]) < far ? -fabs(z[i]) : -far);
    for (size_t i = 0; i < n; i++) {
        double u = 1 + e[i], k = u <= 0x1.6a09e667f3bcdp+0 ? 0 : 1;
        log1p_e[i] = scalar_log_of_parts(u * (1 - 0.5 * k), k) + (e[i] - (u - 1)) / u;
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
    double m = scalar_split(x, &k);
    struct wide below = wide_sum(m, 1);
    double f = (m - 1) / below.high, s = f * f;
    double f_low = (fma(-f, below.high, m - 1) - f * below.low) / below.high;
    struct wide most = wide_sum(k * SCALAR_LN2_HIGH, 2 * f);
    double rest = 2 * (f * s * scalar_atanh_tail(s) + f_low * (1 + s));
    return wide_sum(most.high, rest + (most.low + k * SCALAR_LN2_LOW));
}

/* x is finite and above 0, and y is no NaN. */
static double positive_pow(double x, double y)
{
    struct wide of_x = wide_log(x);
    double high = y * of_x.high;
    if (!(fabs(high) < 750)) return x == 1 ? 1 : high > 0 ? INFINITY : 0;
    double low = fma(y, of_x.high, -high) + y * of_x.low;
    double k = floor(high * 0x1.71547652b82fep+0 + 0.5);
    struct wide r = wide_sum(high - k * SCALAR_LN2_HIGH, low - k * SCALAR_LN2_LOW);
    struct wide most = wide_sum(1, r.high);
    double rest = scalar_exp_tail(r.high) + (most.low + r.low * most.high);
    return scalar_scaled(most.high + rest, (int)k);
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

double fmath_normal_quantile(double p)
{
    return scalar_normal_quantile(p);
}

/* The log of x / 2^scale for a normal x > 0, without branches. */
ALWAYS_INLINE double log_of_scaled(double x, double scale)
{
    uint64_t b = scalar_to_bits(x);
    double k = scalar_from_bits(b >> 52 | scalar_to_bits(0x1p52)) - (0x1p52 + 1023);
    double m = scalar_from_bits((b & UINT64_C(0xfffffffffffff)) | scalar_to_bits(1));
    double halved = m <= 0x1.6a09e667f3bcdp+0 ? 0 : 1;
    return scalar_log_of_parts(m * (1 - 0.5 * halved), k + halved - scale);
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
        double usual = scalar_exp_in_range(is_in_range ? x[i] : 0);
        x[i] = is_in_range ? usual : x[i] < 0 ? 0 : x[i] * (double)INFINITY;
    }
}

/* All values go through the centre's formula. The 15 % in the tails are then packed into
 * vectors of their own. */
VECTOR_CLONES void fmath_normal_quantiles(size_t n, const double *p, double *restrict x)
{
    enum { PIECE = 256, VECTOR = 8 };
    const double far = 1e-10; /* r is below 5 up to here */
    for (size_t i = 0; i < n; i++) x[i] = scalar_central_quantile(p[i] - 0.5);
    for (size_t first = 0; first < n; first += PIECE) {
        size_t at[PIECE], n_tail = 0, end = n - first < PIECE ? n : first + PIECE;
        double tail[PIECE + VECTOR], y[PIECE];
        for (size_t i = first; i < end; i++) {
            at[n_tail] = i;
            n_tail += !scalar_is_central(p[i] - 0.5);
        }
        for (size_t k = 0; k < n_tail; k++) {
            double low = p[at[k]], high = 1 - low;
            tail[k] = low < high ? low : high;
        }
        for (size_t k = 0; k < VECTOR; k++) tail[n_tail + k] = far;
        size_t padded = (n_tail + VECTOR - 1) / VECTOR * VECTOR;
        for (size_t k = 0; k < padded; k++) y[k] = scalar_tail_quantile(sqrt(-log_of_normal(tail[k])));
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
