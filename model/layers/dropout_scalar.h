/* Decides whether dropout (dropout.h) drops one value. The CPU and the card both compile this file. */
#ifndef MTPS_MODEL_LAYERS_DROPOUT_SCALAR_H
#define MTPS_MODEL_LAYERS_DROPOUT_SCALAR_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/compiler.h"
#include "common/base/hash.h"

/* The dropout of one layer. All members are 0 in a layer without it. */
struct dropout {
    float rate, scale; /* scale = 1 / (1 - rate) */
    uint32_t below;    /* columns whose number is below are 0 */
    uint64_t name;
};

/* A 32-bit mixer with full avalanche (C. Wellons' search for such functions, 2018), one
 * half of the key before each of its halves. */
ALWAYS_INLINE uint32_t dropout_mix(uint32_t low, uint32_t high, uint32_t j)
{
    uint32_t x = low + j * UINT32_C(0x9e3779b9);
    x ^= x >> 16;
    x *= UINT32_C(0x21f0aaad);
    x ^= x >> 15;
    x ^= high;
    x *= UINT32_C(0x735a2d97);
    x ^= x >> 15;
    x *= UINT32_C(0x21f0aaad);
    return x ^ x >> 16;
}

/* Returns the key of a row in this layer. `row_key` comes from dropout_keys(). */
ALWAYS_INLINE uint64_t dropout_layer_key(const struct dropout *d, uint64_t row_key)
{
    return hash_mix(row_key ^ d->name);
}

ALWAYS_INLINE bool dropout_drops(const struct dropout *d, uint64_t layer_key, uint32_t column)
{
    return dropout_mix((uint32_t)layer_key, (uint32_t)(layer_key >> 32), column) < d->below;
}

#endif
