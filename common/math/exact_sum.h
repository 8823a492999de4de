/* Sums of doubles without rounding, so that the order of the terms does not matter. Threads
 * and workers can add their parts in any way and still get the same bits.
 *
 * The sum is a fixed-point number that covers squares and products of floats, with 2^64
 * terms. Bits below 2^-352 are dropped from each term, and a term above 2^300 counts as that
 * large. A zeroed struct is 0. It is plain data, which may be stored and sent. */
#ifndef MTPS_MATH_EXACT_SUM_H
#define MTPS_MATH_EXACT_SUM_H

#include <stddef.h>
#include <stdint.h>

enum { EXACT_SUM_DIGITS = 24 };

struct exact_sum {
    int64_t digits[EXACT_SUM_DIGITS]; /* the sum in digits of 32 bits, with spare bits for carries */
    uint64_t n_added;                 /* numbers added since the last carry */
};

/* Adds x * times. */
void exact_sum_add(struct exact_sum *s, double x, uint32_t times);
/* Adds x * y * times. */
void exact_sum_add_product(struct exact_sum *s, double x, double y, uint32_t times);
/* Adds x[i] * times[i] to `sum`, and its square as often to `squares`, for all x[i] that are not NaN. It is several times
 * faster than single additions. The x[i] are not infinite, and `times` adds up to at most EXACT_SUM_FLOATS. */
enum { EXACT_SUM_FLOATS = 1 << 15 };
void exact_sum_add_floats(struct exact_sum *sum, struct exact_sum *squares, const float *x, const uint32_t *times,
                          size_t n);
void exact_sum_merge(struct exact_sum *s, const struct exact_sum *more);

/* The sum, within one unit of the last place. Equal sums give equal results. */
double exact_sum_value(const struct exact_sum *s);

/* The sum of (x - mean)^2 over n values, from their sum and the sum of their squares. It
 * loses no digits when the mean is large compared with the spread. */
double exact_sum_deviations(const struct exact_sum *sum, const struct exact_sum *squares, double n, double mean);

#endif
