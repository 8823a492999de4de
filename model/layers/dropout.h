/* Dropout (Srivastava et al. 2014): in training a value is kept with probability
 * 1 - rate and divided by it, else it is 0; scoring does nothing. Which values are kept
 * is a function of numbers that no layout changes:
 *
 *   key of a row    Philox of (seed, step), counter: the row's number in prepared data
 *   key of a layer  of (row's key, name of unit and number of layer)
 *   column j        two rounds of a 32-bit mixer over the layer's key and j
 *
 * So nothing is stored: backward computes the same factors again, or after a relu reads them
 * from the output. */
#ifndef MTPS_MODEL_LAYERS_DROPOUT_H
#define MTPS_MODEL_LAYERS_DROPOUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "model/layers/dropout_scalar.h"

/* 0 < rate < 1. unit: "tower/click". */
struct dropout dropout_make(double rate, const char *unit, size_t layer);

/* keys[n] of the rows with these numbers in a step. */
void dropout_keys(uint64_t seed, uint64_t step, size_t n, const uint64_t *row,
                  uint64_t *keys);

/* y[rows, n] (stride ld): values kept are scaled, the others become 0. */
void dropout_apply(const struct dropout *d, size_t rows, size_t n, const uint64_t *keys,
                   float *y, size_t ld);

/* The same after a relu, in one pass. */
void dropout_apply_with_relu(const struct dropout *d, size_t rows, size_t n, const uint64_t *keys,
                             float *y, size_t ld);

/* The factor of the values that are kept. Without keys nothing is dropped, as in scoring. */
static inline float dropout_scale(const struct dropout *d, const uint64_t *keys)
{
    return d->below != 0 && keys != NULL ? d->scale : 1;
}

/* Whether column j of the row with this key is kept: the same for one value. */
bool dropout_keeps(const struct dropout *d, uint64_t key, size_t j);

#endif
