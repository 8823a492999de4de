#include "model/layers/dropout.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/base/hash.h"
#include "common/base/rng.h"
#include "common/math/activation_scalar.h"

struct dropout dropout_make(double rate, const char *unit, size_t layer)
{
    return (struct dropout){.rate = (float)rate,
                            .scale = (float)(1.0 / (1.0 - rate)),
                            .below = (uint32_t)(rate * 0x1p32),
                            .name = hash_bytes(unit, strlen(unit), layer)};
}

void dropout_keys(uint64_t seed, uint64_t step, size_t n, const uint64_t *row,
                  uint64_t *keys)
{
    struct rng r = rng_make(seed, RNG_DROPOUT, step);
    for (size_t i = 0; i < n; i++) keys[i] = rng_u64(&r, row[i], 0);
}

ALWAYS_INLINE void apply_rows(const bool relu, const struct dropout *d, size_t rows, size_t n,
                              const uint64_t *keys, float *y, size_t ld)
{
    const struct dropout own = *d; /* a copy, which y cannot alias */
    for (size_t r = 0; r < rows; r++, y += ld) {
        const uint64_t key = dropout_layer_key(&own, keys[r]);
        uint32_t column = 0; /* vectors count it in 32 bits */
        for (size_t j = 0; j < n; j++, column++) {
            const bool dropped = dropout_drops(&own, key, column);
            const float kept = relu ? relu_of(y[j]) : y[j];
            y[j] = dropped ? 0.0f : kept * own.scale;
        }
    }
}

VECTOR_CLONES
void dropout_apply(const struct dropout *d, size_t rows, size_t n, const uint64_t *keys,
                   float *y, size_t ld)
{
    apply_rows(false, d, rows, n, keys, y, ld);
}

VECTOR_CLONES
void dropout_apply_with_relu(const struct dropout *d, size_t rows, size_t n, const uint64_t *keys,
                             float *y, size_t ld)
{
    apply_rows(true, d, rows, n, keys, y, ld);
}

bool dropout_keeps(const struct dropout *d, uint64_t key, size_t j)
{
    return !dropout_drops(d, dropout_layer_key(d, key), (uint32_t)j);
}
