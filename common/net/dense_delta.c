#include "common/net/dense_delta.h"

#include <string.h>

void changes_sender_make(struct arena *a, size_t n, struct changes_sender *s)
{
    s->n = n;
    ARENA_ARRAY(a, s->last, n);
    ARENA_WITH(mem_array, a, s->whole, n / 2);
    ARENA_WITH(mem_array, a, s->differences, n);
}

VECTOR_CLONES
static void subtract(size_t n, const uint16_t *x, uint16_t *restrict last,
                     int8_t *restrict out)
{
    for (size_t i = 0; i < n; i++) {
        int16_t d = (int16_t)(x[i] - last[i]);
        out[i] = (int8_t)(d < INT8_MIN || d > INT8_MAX ? CHANGES_WHOLE : d);
        last[i] = x[i];
    }
}

VECTOR_CLONES
static void add(size_t n, const int8_t *differences, uint16_t *restrict x)
{
    for (size_t i = 0; i < n; i++) x[i] = (uint16_t)(x[i] + differences[i]);
}

/* The first place from `at` on whose value travels whole; n: none. */
static size_t next_whole(const struct changes *c, size_t at)
{
    const int8_t *p = memchr(c->differences + at, CHANGES_WHOLE, c->n - at);
    return p ? (size_t)(p - c->differences) : c->n;
}

void changes_note(struct changes_sender *s, size_t first, size_t n, const uint16_t *x)
{
    subtract(n, x, s->last + first, s->differences + first);
}

struct changes changes_find(struct changes_sender *s)
{
    struct changes c = {.n = s->n, .differences = s->differences, .whole = s->whole};
    for (size_t i = next_whole(&c, 0); i < c.n; i = next_whole(&c, i + 1)) {
        if (c.n_whole == c.n / 2) return (struct changes){c.n, c.n, NULL, s->last};
        s->whole[c.n_whole++] = s->last[i];
    }
    return c;
}

bool changes_apply(const struct changes *c, uint16_t *x)
{
    size_t used = 0;
    if (c->n_whole == c->n) {
        memcpy(x, c->whole, c->n * sizeof *x);
        return true;
    }
    add(c->n, c->differences, x);
    for (size_t i = next_whole(c, 0); i < c->n; i = next_whole(c, i + 1)) {
        if (used == c->n_whole) return false;
        x[i] = c->whole[used++];
    }
    return used == c->n_whole;
}
