/* The subtraction and addition have no branches, so they vectorise; the rare escapes are
 * found afterwards with memchr(). */
#include "common/net/dense_delta.h"

#include <assert.h>
#include <string.h>

void dense_delta_encoder_init(struct arena *a, size_t n, struct dense_delta_encoder *s)
{
    s->n = n;
    ARENA_ARRAY(a, s->last, n);
    ARENA_WITH(mem_array, a, s->literals, n / 2);
    ARENA_WITH(mem_array, a, s->differences, n);
}

VECTOR_CLONES
static void subtract(size_t n, const uint16_t *x, uint16_t *restrict last,
                     int8_t *restrict out)
{
    for (size_t i = 0; i < n; i++) {
        int16_t d = (int16_t)(x[i] - last[i]);
        out[i] = (int8_t)(d < INT8_MIN || d > INT8_MAX ? DENSE_DELTA_ESCAPE : d);
        last[i] = x[i];
    }
}

VECTOR_CLONES
static void add(size_t n, const int8_t *differences, uint16_t *restrict x)
{
    for (size_t i = 0; i < n; i++) x[i] = (uint16_t)(x[i] + differences[i]);
}

/* The index of the first escape from `at` on, or n. */
static size_t next_escape(const struct dense_delta *c, size_t at)
{
    const int8_t *p = memchr(c->differences + at, DENSE_DELTA_ESCAPE, c->n - at);
    return p ? (size_t)(p - c->differences) : c->n;
}

void dense_delta_update(struct dense_delta_encoder *s, size_t first, size_t n,
                        const uint16_t *x)
{
    assert(first + n <= s->n);
    subtract(n, x, s->last + first, s->differences + first);
}

struct dense_delta dense_delta_encode(struct dense_delta_encoder *s)
{
    struct dense_delta c = {
        .n = s->n, .differences = s->differences, .literals = s->literals};
    for (size_t i = next_escape(&c, 0); i < c.n; i = next_escape(&c, i + 1)) {
        if (c.n_literals == c.n / 2) return (struct dense_delta){c.n, c.n, NULL, s->last};
        s->literals[c.n_literals++] = s->last[i];
    }
    return c;
}

bool dense_delta_apply(const struct dense_delta *c, uint16_t *x)
{
    size_t used = 0;
    if (c->n_literals == c->n) {
        memcpy(x, c->literals, c->n * sizeof *x);
        return true;
    }
    add(c->n, c->differences, x);
    for (size_t i = next_escape(c, 0); i < c->n; i = next_escape(c, i + 1)) {
        if (used == c->n_literals) return false;
        x[i] = c->literals[used++];
    }
    return used == c->n_literals;
}
