/* Layer normalisation of rows (Ba, Kiros and Hinton 2016, eq. 3-4), over the n values of
 * each row by itself, the same in training and inference:
 *
 *   xhat = (x - mean) / sqrt(variance + NORM_EPS)        y = gain xhat + bias
 *
 * Sums run in a sequence that depends on n alone, so a row's bits depend on the row and
 * the parameters. Rows have a stride, ld. */
#ifndef MTPS_MODEL_LAYERS_NORM_H
#define MTPS_MODEL_LAYERS_NORM_H

#include <stddef.h>

#define NORM_EPS 1e-5f

/* Floats of a row's memory. Forward leaves xhat in its first n and 1 / sd after 2 n. Backward
 * leaves the row's terms of the gain's gradient in the first n, and of the bias's after them. */
#define NORM_MEMORY(n) (2 * (n) + 8)

/* y[rows, n] in place; gain[n], bias[n]. memory[rows, NORM_MEMORY(n)], or NULL when there
 * is no backward pass. */
void norm_forward(size_t rows, size_t n, const float *gain, const float *bias, float *y,
                  size_t ld, float *memory);
/* dy[rows, n] in place, from y's gradient to x's. */
void norm_backward(size_t rows, size_t n, const float *gain, float *memory, float *dy,
                   size_t ld);

#endif
