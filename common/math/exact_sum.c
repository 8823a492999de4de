/* A long accumulator (Kulisch): each term is added at the position of its exponent. */
#include "common/math/exact_sum.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

enum {
    DIGIT_BITS = 32,
    LOWEST_EXPONENT = -352, /* the binary exponent of digit 0 */
    MANTISSA_BITS = 52,
    EXPONENT_BIAS = 1023,
    HIGHEST_POSITION = 300 - MANTISSA_BITS - LOWEST_EXPONENT,
    CARRY_EVERY = 1 << 28
};
#define DIGIT_BASE (INT64_C(1) << DIGIT_BITS)

/* Propagates the carries, so that every digit of the sum but the highest is between 0 and the base. */
static void carry(struct exact_sum *s)
{
    for (size_t i = 0; i + 1 < EXACT_SUM_DIGITS; i++) {
        int64_t low = s->digits[i] & (DIGIT_BASE - 1);
        s->digits[i + 1] += (s->digits[i] - low) / DIGIT_BASE;
        s->digits[i] = low;
    }
    s->n_added = 0;
}

void exact_sum_add(struct exact_sum *s, double x, uint32_t times)
{
    const uint64_t one = UINT64_C(1) << MANTISSA_BITS;
    uint64_t bits;
    memcpy(&bits, &x, sizeof bits);
    uint64_t mantissa = (bits & (one - 1)) | one;
    int exponent = (int)(bits >> MANTISSA_BITS & 0x7ff) - EXPONENT_BIAS;
    int position = exponent - MANTISSA_BITS - LOWEST_EXPONENT;
    if (position < -MANTISSA_BITS) return; /* x is 0, or lies wholly below the sum's lowest bit */
    if (position > HIGHEST_POSITION) position = HIGHEST_POSITION;
    if (position < 0) {
        mantissa >>= -position;
        position = 0;
    }
    __uint128_t term = (__uint128_t)mantissa * times << position % DIGIT_BITS;
    int64_t sign = bits >> 63 ? -1 : 1, *digit = &s->digits[position / DIGIT_BITS];
    for (size_t i = 0; i < 4; i++, term >>= DIGIT_BITS) digit[i] += sign * (uint32_t)term;
    if (++s->n_added >= CARRY_EVERY) carry(s);
}

void exact_sum_add_product(struct exact_sum *s, double x, double y, uint32_t times)
{
    double product = x * y;
    exact_sum_add(s, product, times);
    exact_sum_add(s, fma(x, y, -product), times);
}

/* For speed, the mantissas of all floats with the same exponent are first added as plain integers. Only those totals
 * go into the exact sums. */
void exact_sum_add_floats(struct exact_sum *sum, struct exact_sum *squares, const float *x, const uint32_t *times,
                          size_t n)
{
    enum { FRACTION_BITS = 23, EXPONENTS = 256, UNIT = 127 + FRACTION_BITS };
    int64_t sums[EXPONENTS] = {0}, of_squares[EXPONENTS] = {0};
    for (size_t i = 0; i < n; i++) {
        uint32_t bits;
        memcpy(&bits, &x[i], sizeof bits);
        const uint32_t exponent = bits >> FRACTION_BITS & (EXPONENTS - 1), one = 1U << FRACTION_BITS;
        const int64_t mantissa = exponent ? (bits & (one - 1)) | one : 2 * (bits & (one - 1));
        sums[exponent] += (bits >> 31 ? -mantissa : mantissa) * times[i];
        of_squares[exponent] += mantissa * mantissa * times[i];
    }
    for (int e = 0; e < EXPONENTS - 1; e++) { /* the last exponent is that of NaN */
        if (!of_squares[e]) continue;
        const int64_t low = of_squares[e] % DIGIT_BASE;
        exact_sum_add(sum, ldexp((double)sums[e], e - UNIT), 1);
        exact_sum_add(squares, ldexp((double)low, 2 * (e - UNIT)), 1);
        exact_sum_add(squares, ldexp((double)(of_squares[e] - low), 2 * (e - UNIT)), 1);
    }
}

void exact_sum_merge(struct exact_sum *s, const struct exact_sum *more)
{
    for (size_t i = 0; i < EXACT_SUM_DIGITS; i++) s->digits[i] += more->digits[i];
    s->n_added += more->n_added + 1;
    if (s->n_added >= CARRY_EVERY) carry(s);
}

double exact_sum_value(const struct exact_sum *s)
{
    struct exact_sum t = *s;
    carry(&t);
    bool negative = t.digits[EXACT_SUM_DIGITS - 1] < 0;
    if (negative)
        for (size_t i = 0; i < EXACT_SUM_DIGITS; i++) t.digits[i] = -t.digits[i];
    carry(&t);
    int top = EXACT_SUM_DIGITS - 1;
    while (top > 2 && !t.digits[top]) top--;
    __uint128_t high = 0;
    for (int i = top; i >= top - 2; i--) high = high << DIGIT_BITS | (uint64_t)t.digits[i];
    double x = ldexp((double)high, (top - 2) * DIGIT_BITS + LOWEST_EXPONENT);
    return negative ? -x : x;
}

double exact_sum_deviations(const struct exact_sum *sum, const struct exact_sum *squares, double n, double mean)
{
    /* The sum of (x - mean)^2 is squares - 2 * mean * sum + n * mean^2. Its terms nearly cancel, so `sum` and mean^2
     * are each added as a rounded double plus its rounding error. */
    struct exact_sum rest = *sum, total = *squares;
    double high = exact_sum_value(sum), square = mean * mean;
    exact_sum_add(&rest, -high, 1);
    exact_sum_add_product(&total, -mean, high, 2);
    exact_sum_add_product(&total, -mean, exact_sum_value(&rest), 2);
    exact_sum_add_product(&total, n, square, 1);
    exact_sum_add_product(&total, n, fma(mean, mean, -square), 1);
    return fmax(exact_sum_value(&total), 0);
}
