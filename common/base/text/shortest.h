/* The shortest decimal number that rounds to a given float. It is what the float means:
 * the float32 nearest to 0.7 is 0.7, as in a CSV file, and not 0.699999988079071. */
#ifndef MTPS_BASE_TEXT_SHORTEST_H
#define MTPS_BASE_TEXT_SHORTEST_H

#include <stddef.h>
#include <stdint.h>

/* A decimal number, whose magnitude is `digits` times ten to the power of `exponent`. */
struct shortest {
    uint64_t digits; /* the decimal digits, without trailing zeros */
    int exponent;
    double value; /* the nearest double, with the sign */
};

/* Returns the shortest decimal that rounds to x, which is a finite float of `width` bytes: 2, 4 or 8. */
struct shortest shortest_of(double x, size_t width);

#endif
