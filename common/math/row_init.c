/* Value j of a key's row comes from the random bits of counter (key, j). Values are drawn in
 * pieces that run across rows, so that narrow rows fill vectors too. */
#include "common/math/row_init.h"

#include "common/base/bfloat16.h"
#include "common/math/fmath.h"
#include "common/math/row_init_scalar.h"
#include "common/math/tiny.h"

enum { PIECE = 256 }; /* values */

/* The counters of some consecutive values. */
struct piece {
    size_t n;
    uint64_t key[PIECE];
    uint32_t column[PIECE];
};

VECTOR_CLONES
static void draw(const struct init_cfg *init, const struct rng *rng, const struct piece *p, float *w)
{
    double u[PIECE], x[PIECE], scale = init->scale;
    size_t n = p->n;
    rng_uniforms(rng, n, p->key, p->column, u);
    if (init->kind == INIT_UNIFORM) {
        for (size_t i = 0; i < n; i++) w[i] = row_init_uniform(scale, u[i]);
        return;
    }
    for (size_t i = 0; i < n; i++) u[i] = row_init_probability(u[i]);
    fmath_normal_quantiles(n, u, x);
    for (size_t i = 0; i < n; i++) w[i] = row_init_scaled(scale, x[i]);
}

VECTOR_CLONES
static void draw_rows(const struct init_cfg *init, const struct rng *rng, size_t n,
                      const uint64_t *keys, size_t dim, float *w)
{
    struct piece p;
    for (size_t row = 0, column = 0; row < n; w += p.n) {
        for (p.n = 0; row < n && p.n < PIECE;) {
            size_t at = p.n, some = dim - column < PIECE - at ? dim - column : PIECE - at;
            uint64_t key = keys[row];
            for (size_t j = 0; j < some; j++) {
                p.key[at + j] = key;
                p.column[at + j] = (uint32_t)column + (uint32_t)j;
            }
            p.n += some;
            column += some;
            if (column < dim) continue;
            column = 0;
            row++;
        }
        draw(init, rng, &p, w);
    }
}

void row_init_many(const struct init_cfg *init, const struct rng *rng, size_t n,
                   const uint64_t *keys, size_t dim, float *w)
{
    if (init->kind == INIT_UNIFORM || init->kind == INIT_NORMAL) {
        draw_rows(init, rng, n, keys, dim, w);
    } else {
        float value = init->kind == INIT_CONSTANT ? tiny_flush((float)init->scale) : 0.0f;
        for (size_t i = 0; i < n * dim; i++) w[i] = value;
    }
    if (init->dtype == ROWS_BF16) bfloat16_round(n * dim, w);
}

void row_init(const struct init_cfg *init, const struct rng *rng, uint64_t key, size_t dim,
              float *w)
{
    row_init_many(init, rng, 1, &key, dim, w);
}
