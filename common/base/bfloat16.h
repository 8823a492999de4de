/* Floats of 16 bits with the range of 32 (bfloat16): the upper half of a float's bits.
 *
 * Rounding is to the nearest, ties to even: relative error 2^-9 at most. Beyond the largest it
 * gives an infinity; NaN stays NaN. What is rounded once stays as it is. */
#ifndef MTPS_BASE_BFLOAT16_H
#define MTPS_BASE_BFLOAT16_H

#include <stddef.h>
#include <stdint.h>

void bfloat16_round(size_t n, float *x); /* x = round(x) */
void bfloat16_from_floats(size_t n, const float *x,
                          uint16_t *y);                /* y = the bits of round(x) */
void bfloat16_add(size_t n, const float *x, float *y); /* y = round(x + y) */
/* y = round(a + b) */
void bfloat16_sum(size_t n, const float *a, const float *b, float *y);
/* y = round(round(x) + round(y)) in one pass; x and y are finite, and so is their sum. */
void bfloat16_add_both(size_t n, const float *x, float *y);

/* Of rounded floats, and back: exact. */
void bfloat16_pack(size_t n, const float *x, uint16_t *out);
void bfloat16_to_floats(size_t n, const uint16_t *x, float *out);

#endif
