/* The body of pairs_kernels.h. The including file chooses a header of common/math/simd, and defines
 * KERNELS as the name of the table. Products and sums stand apart, as in vec.h. */
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/vec_sums.h"
#include "model/ops/pairs_kernels.h"

#define EACH(i, n) _Pragma("GCC unroll 16") for (size_t i = 0, i##_end = (n); i < i##_end; i++)

enum { WIDTH = SIMD_WIDTH, PAD_VECTORS = PAIRS_PAD / WIDTH };
typedef int32_t lane_bits VECTOR_OF(sizeof(simd));

/* LANES(f, h) lists f(lane, h) for the lanes of a vector. */
#define FOUR_LANES(f, h, l) f(l, h), f(l + 1, h), f(l + 2, h), f(l + 3, h)
#if SIMD_WIDTH == 4
#define LANES(f, h) FOUR_LANES(f, h, 0)
#elif SIMD_WIDTH == 8
#define LANES(f, h) FOUR_LANES(f, h, 0), FOUR_LANES(f, h, 4)
#else
#define LANES(f, h) FOUR_LANES(f, h, 0), FOUR_LANES(f, h, 4), FOUR_LANES(f, h, 8), FOUR_LANES(f, h, 12)
#endif

/* Returns an example's fields in the padded layout, but writes no vector of padding alone. Many
 * fields are copied even if they need no padding, because aligned vectors load faster. */
ALWAYS_INLINE const float *padded_fields(const struct pairs *p, struct op_rows x, float *scratch)
{
    enum { MANY_FIELDS = 8 };
    if (p->padded_width == x.width && p->n_fields < MANY_FIELDS) return x.act;
    for (size_t i = 0; i < p->n_fields; i++) {
        const struct pairs_field f = p->fields[i];
        const float *from = x.act + f.col;
        float *to = scratch + f.padded_col;
        size_t c = 0;
        for (; c + WIDTH < f.width; c += WIDTH) {
            simd_store(to + c, simd_load(from + c));
            KEEP_IN_REGISTER(c); /* or the loop becomes a call of memcpy() */
        }
        simd_store(to + c, simd_load_first(from + c, f.width - c));
    }
    return scratch;
}

/* ---- forward ---- */

#if defined(__clang__)
#define PICK(a, b, f, h) __builtin_shufflevector(a, b, LANES(f, h))
#else
#define PICK(a, b, f, h) __builtin_shuffle(a, b, (lane_bits){LANES(f, h)})
#endif
#define SAME_LANE(l, h) ((l) & (h) ? WIDTH + (l) : (l))
#define OTHER_LANE(l, h) (SAME_LANE(l, h) ^ (h))

/* Adds the lanes that are h apart in each of 2 h vectors. The sums of two vectors then share one. */
#define FOLD(s, h)                                                                       \
    EACH(k, h)                                                                           \
    s[k] = simd_add(PICK(s[k], s[k + h], SAME_LANE, h), PICK(s[k], s[k + h], OTHER_LANE, h))

/* Returns the sum of s[k] in lane k. The sums of vec_dot() begin at +0, so it never gives -0, and the
 * last addition does the same here. */
ALWAYS_INLINE simd sum_each(simd s[WIDTH])
{
#if SIMD_WIDTH > 8
    FOLD(s, 8);
#endif
#if SIMD_WIDTH > 4
    FOLD(s, 4);
#endif
    FOLD(s, 2);
    FOLD(s, 1);
    return simd_add(s[0], simd_all(0));
}

/* Returns the running sums of vec_dot(), folded into one vector. Only `vectors` of them are not zero. */
ALWAYS_INLINE simd running_sums(const size_t vectors, size_t width, const float *a, const float *b)
{
    simd s[PAD_VECTORS];
    EACH(v, vectors) s[v] = simd_mul(simd_load(a + v * WIDTH), simd_load(b + v * WIDTH));
    for (size_t c = PAIRS_PAD; c < width; c += PAIRS_PAD)
        EACH(v, vectors) {
            const size_t at = c + v * WIDTH;
            s[v] = simd_add(s[v], simd_mul(simd_load(a + at), simd_load(b + at)));
        }
    EACH(v, vectors / 2) s[v] = simd_add(s[v], s[v + vectors / 2]);
    EACH(v, vectors / 4) s[v] = simd_add(s[v], s[v + vectors / 4]);
    return s[0];
}

/* Computes n >= WIDTH pairs, a vector at a time. The last vector overlaps the one before it. With
 * `is_narrow`, no field is wider than PAIRS_PAD. */
ALWAYS_INLINE void dots(const size_t vectors, const bool is_narrow, size_t n,
                        const struct pairs_operands *pairs, const float *v, float *y)
{
    for (size_t next = 0; next < n; next += WIDTH) {
        const size_t first = smaller(next, n - WIDTH);
        const struct pairs_operands *o = pairs + first;
        simd s[WIDTH];
        EACH(k, WIDTH)
            s[k] = running_sums(vectors, is_narrow ? PAIRS_PAD : o[k].width, v + o[k].a, v + o[k].b);
        simd_store(y + first, sum_each(s));
    }
}

static void forward(const struct pairs *p, size_t rows, struct op_rows x, struct op_rows y, float *scratch)
{
    const struct pairs_operands *o = p->operands;
    const size_t n = pairs_count(p->n_fields);
    memset(scratch, 0, p->padded_width * sizeof *scratch);
    for (; rows > 0; rows--, x.act += x.ld, y.act += y.ld) {
        const float *v = padded_fields(p, x, scratch);
        if (n < WIDTH)
            for (size_t k = 0; k < n; k++) y.act[k] = vec_dot_inline(o[k].width, v + o[k].a, v + o[k].b);
        else if (p->widest <= WIDTH)
            dots(1, true, n, o, v, y.act);
        else if (p->widest <= PAIRS_PAD)
            dots(PAD_VECTORS, true, n, o, v, y.act);
        else
            dots(PAD_VECTORS, false, n, o, v, y.act);
    }
}

/* ---- backward ---- */

/* The gradients of a tile of fields stay in registers, while each other field adds its term. A tile has
 * up to TILE vectors: one of each field, or WIDE of each in columns that all fields have. */
enum { TILE = 8, WIDE = 4 };

struct tile {
    size_t fields, vectors;
    bool is_ragged; /* the widths of the example's fields may differ within these columns */
};

struct example {
    const struct pairs_field *fields;
    size_t n_fields;
    const float *v, *dy; /* the padded fields, and the gradients of the pairs */
    float *dx;
    bool add;
};

/* The number of a field's columns in the vector that begins at its column c. */
ALWAYS_INLINE size_t columns_at(struct tile t, const struct pairs_field *f, size_t c)
{
    if (t.vectors == WIDE) return WIDTH;
    return t.is_ragged && f->width <= c ? 0 : smaller(f->width - c, WIDTH);
}

#define LANE_NUMBER(l, h) (l)

/* Adds field j, times the gradient of each pair, to the sums of the tile's fields other than `self`. */
ALWAYS_INLINE void add_field(struct tile t, const struct example *e, size_t j, size_t c,
                             const float *factors, size_t self, simd *sums)
{
    const struct pairs_field *f = &e->fields[j];
    if (t.is_ragged && f->width <= c) return;
    const lane_bits has = (lane_bits){LANES(LANE_NUMBER, 0)} < (int32_t)(f->width - c);
    EACH(v, t.vectors) {
        const simd value = simd_load(e->v + f->padded_col + c + v * WIDTH);
        EACH(k, t.fields) {
            if (k == self) continue;
            simd term = simd_mul(simd_all(factors[k]), value);
            /* Columns that field j lacks get -0, which changes no sum. */
            if (t.is_ragged) term = (simd)(((lane_bits)term & has) | (~has & INT32_MIN));
            sums[k * t.vectors + v] = simd_add(sums[k * t.vectors + v], term);
        }
    }
}

/* Adds the fields before the tile that begins with field i, then those in it, and those after it. */
ALWAYS_INLINE void add_fields(struct tile t, const struct example *e, size_t i, size_t c, simd *sums)
{
    const float *own[TILE], *dy = e->dy + pairs_count(i);
    float factors[TILE];
    EACH(k, t.fields) {
        own[k] = dy;
        dy += i + k;
    }
    for (size_t j = 0; j < i; j++) {
        EACH(k, t.fields) factors[k] = own[k][j];
        add_field(t, e, j, c, factors, TILE, sums);
    }
    EACH(j, t.fields) {
        EACH(k, t.fields) factors[k] = k > j ? own[k][i + j] : k < j ? own[j][i + k] : 0;
        add_field(t, e, i + j, c, factors, j, sums);
    }
    for (size_t j = i + t.fields; j < e->n_fields; dy += j++) add_field(t, e, j, c, dy + i, TILE, sums);
}

/* Computes the gradients of the tile that begins with field i, in the columns [c, end) of each field. */
ALWAYS_INLINE void backward_tile(struct tile t, const struct example *e, size_t i, size_t c, size_t end)
{
    const struct pairs_field *f = e->fields + i;
    if (t.is_ragged) {
        end = 0;
        EACH(k, t.fields) end = f[k].width > end ? f[k].width : end;
    }
    for (; c < end; c += t.vectors * WIDTH) {
        simd sums[TILE];
        size_t n[TILE];
        EACH(k, t.fields) n[k] = columns_at(t, t.is_ragged ? f + k : f, c);
        EACH(k, t.fields) EACH(v, t.vectors)
            sums[k * t.vectors + v] =
                e->add && n[k] > 0 ? simd_load_first(e->dx + f[k].col + c + v * WIDTH, n[k]) : simd_all(0);
        add_fields(t, e, i, c, sums);
        EACH(k, t.fields) EACH(v, t.vectors)
            if (n[k] > 0) simd_store_first(e->dx + f[k].col + c + v * WIDTH, n[k], sums[k * t.vectors + v]);
    }
}

ALWAYS_INLINE void backward_columns(const size_t vectors, const bool is_ragged, const struct example *e,
                                    size_t c, size_t end)
{
    const size_t n = e->n_fields;
    size_t i = 0;
    if (c == end) return;
    if (vectors == 1) {
        for (; i + TILE <= n; i += TILE) backward_tile((struct tile){TILE, 1, is_ragged}, e, i, c, end);
        for (; i + 4 <= n; i += 4) backward_tile((struct tile){4, 1, is_ragged}, e, i, c, end);
    }
    for (; i + 2 <= n; i += 2) backward_tile((struct tile){2, vectors, is_ragged}, e, i, c, end);
    if (i < n) backward_tile((struct tile){1, vectors, is_ragged}, e, i, c, end);
}

static void backward(const struct pairs *p, size_t rows, struct op_rows x, struct op_rows y, float *scratch)
{
    const size_t wide = p->narrowest - p->narrowest % (WIDE * WIDTH);
    for (; rows > 0; rows--, x.act += x.ld, x.grad += x.ld, y.grad += y.ld) {
        const struct example e = {p->fields, p->n_fields, padded_fields(p, x, scratch), y.grad, x.grad, x.add};
        backward_columns(WIDE, false, &e, 0, wide);
        if (p->narrowest == p->widest)
            backward_columns(1, false, &e, wide, p->widest);
        else
            backward_columns(1, true, &e, wide, p->widest);
    }
}

const struct pairs_kernels KERNELS = {forward, backward};
