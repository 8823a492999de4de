/* One initial weight of an embedding row (common/math/row_init.h), from u = philox_uniform(seed, stream, key, column).
 * The CPU and the card both compile this file. */
#ifndef MTPS_MATH_ROW_INIT_SCALAR_H
#define MTPS_MATH_ROW_INIT_SCALAR_H

#include "common/base/compiler.h"
#include "common/base/hash.h"
#include "common/math/fmath_scalar.h"
#include "common/math/tiny.h"

ALWAYS_INLINE float row_init_scaled(double scale, double x)
{
    return tiny_flush((float)(scale * x));
}

ALWAYS_INLINE float row_init_uniform(double scale, double u)
{
    return row_init_scaled(scale, 2.0 * u - 1.0);
}

/* Moves u up by half a unit, which keeps the argument of the normal quantile above 0. */
ALWAYS_INLINE double row_init_probability(double u)
{
    return u + 0x1p-54;
}

ALWAYS_INLINE float row_init_normal(double scale, double u)
{
    return row_init_scaled(scale, scalar_normal_quantile(row_init_probability(u)));
}

/* The seed by which a row of bf16 weights is rounded after its update in this step. */
ALWAYS_INLINE uint64_t row_rounding_seed(uint64_t key, uint64_t of_table, uint64_t last_step)
{
    return hash_mix(hash_mix(key ^ of_table) + last_step);
}

#endif
