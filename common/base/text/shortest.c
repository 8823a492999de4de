/* Tries more and more digits, with exact double arithmetic where that is possible. */
#include "common/base/text/shortest.h"

#include <float.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

enum { EXACT_POWERS = 23 };
static const double powers[EXACT_POWERS] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                            1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

static double round_to_width(double x, size_t width)
{
    if (width == 8) return x;
    if (width == 4) return (double)(float)x;
    int exponent = x > 0 && ilogb(x) > -14 ? ilogb(x) : -14;
    return ldexp(rint(ldexp(x, 10 - exponent)), exponent - 10);
}

/* Estimates floor(log10 |x|) from the binary exponent of x. The result is exact, or too low by one. */
static int magnitude_of(double x)
{
    return (int)floor(ilogb(x) * 0.30102999566398120);
}

static struct shortest with_digits(double x, int n)
{
    struct shortest s = {0};
    int scale = n - 1 - magnitude_of(x);
    if (n <= DBL_DIG && scale >= 1 && scale < EXACT_POWERS) {
        if (x * powers[scale] >= powers[n]) scale--;
        double digits = rint(x * powers[scale]);
        return (struct shortest){(uint64_t)digits, -scale, digits / powers[scale]};
    }
    char text[32], *at = text;
    snprintf(text, sizeof text, "%.*e", n - 1, x);
    for (; *at != 'e'; at++)
        if (*at != '.') s.digits = 10 * s.digits + (uint64_t)(*at - '0');
    s.exponent = (int)strtol(at + 1, NULL, 10) - (n - 1);
    s.value = strtod(text, NULL);
    return s;
}

struct shortest shortest_of(double x, size_t width)
{
    double size = fabs(x);
    if (size == 0) return (struct shortest){0, 0, x};
    /* Starts at the number of digits that the float type always preserves: at most one decimal of that length rounds
     * to x. */
    int n = width == 8 && size >= DBL_MIN ? DBL_DIG : width == 4 && size >= (double)FLT_MIN ? FLT_DIG : 1;
    struct shortest s = with_digits(size, n);
    while (n < DBL_DECIMAL_DIG && round_to_width(s.value, width) != size) s = with_digits(size, ++n);
    for (; s.digits % 10 == 0; s.exponent++) s.digits /= 10;
    s.value = copysign(s.value, x);
    return s;
}
