#include "common/base/text/float_text.h"

#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

enum { EXACT_DECIMALS = 12, MOST_DECIMALS = 54 };

/* Rounds a magnitude below 1e9 to nine significant digits, and returns them as an integer. *decimals of them stand
 * behind the point. It multiplies by a power of ten, which is exact in a double up to 12 decimals: a float has 24
 * bits, and 5^12 has 28. With more decimals, it returns 0 if the rounding is in doubt. */
static uint32_t nine_digits(double magnitude, int *decimals)
{
    static const double powers[MOST_DECIMALS + 1] = {
        1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11, 1e12, 1e13,
        1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22, 1e23, 1e24, 1e25, 1e26, 1e27,
        1e28, 1e29, 1e30, 1e31, 1e32, 1e33, 1e34, 1e35, 1e36, 1e37, 1e38, 1e39, 1e40, 1e41,
        1e42, 1e43, 1e44, 1e45, 1e46, 1e47, 1e48, 1e49, 1e50, 1e51, 1e52, 1e53, 1e54,
    };
    uint64_t bits;
    memcpy(&bits, &magnitude, sizeof bits);
    /* Estimates the number of decimals. 1233 / 4096 is about log10(2), so the estimate is right or one too large. */
    int n = 8 + 50 - ((((int)(bits >> 52) - 1023) * 1233 + 50 * 4096) >> 12);
    n -= magnitude * powers[n] >= 1e9;
    *decimals = n;
    /* Adding 2^52 rounds to a whole number, with ties to the even one, and leaves it in the low bits. */
    const double scaled = magnitude * powers[n], rounded = scaled + 0x1p52;
    memcpy(&bits, &rounded, sizeof bits);
    const bool is_near_tie = fabs(rounded - 0x1p52 - scaled) > 0.499999;
    return (is_near_tie && n > EXACT_DECIMALS) || (uint32_t)bits >= 1000000000 ? 0 : (uint32_t)bits;
}

/* The eight digits of a number as the bytes of a word, with the first digit lowest. */
static uint64_t spread_digits(uint32_t number)
{
    const uint64_t fours = number / 10000 | (uint64_t)(number % 10000) << 32;
    const uint64_t hundreds = (fours * 10486 >> 20) & UINT64_C(0x0000007f0000007f);
    const uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
    const uint64_t tens = (twos * 103 >> 10) & UINT64_C(0x000f000f000f000f);
    return tens | (twos - 10 * tens) << 8;
}

/* Avoids branches on a number's sign and length, which are random for a model's weights. */
size_t float_text(float value, char out[FLOAT_TEXT_BYTES])
{
    const double magnitude = fabs((double)value);
    int decimals = 8;
    const uint32_t digits = magnitude > 0 && magnitude < 1e9 ? nine_digits(magnitude, &decimals) : 0;
    if (!digits && value != 0) return (size_t)snprintf(out, FLOAT_TEXT_BYTES, "%.9g", (double)value);
    const int exponent = decimals > EXACT_DECIMALS ? decimals - 8 : 0; /* the N of e-N, or 0 for none */
    decimals -= exponent;
    const char first = (char)('0' + digits / 100000000);
    const uint64_t rest = spread_digits(digits % 100000000), text = rest | UINT64_C(0x3030303030303030);
    const int zeros = rest ? __builtin_clzll(rest) / 8 : 8; /* the trailing zeros of the digits */
    *out = '-';
    char *at = out + (signbit(value) != 0);
    if (decimals > 8) {
        memcpy(at, (const char[]){'0', '.', '0', '0', '0', '0', '0', '0'}, 8);
        at += decimals - 7;
        *at = first;
        memcpy(at + 1, &text, 8);
        at += 9 - zeros;
    } else {
        const uint64_t fraction = decimals ? text >> 8 * (8 - decimals) : 0;
        *at = first;
        memcpy(at + 1, &text, 8);
        at += 9 - decimals;
        *at = '.';
        memcpy(at + 1, &fraction, 8);
        at += decimals > zeros ? 1 + decimals - zeros : 0;
        memcpy(at, (const char[]){'e', '-', (char)('0' + exponent / 10), (char)('0' + exponent % 10)}, 4);
        at += exponent ? 4 : 0;
    }
    *at = '\0';
    return (size_t)(at - out);
}
