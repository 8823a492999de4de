/* exp and what is made of it: the activations of vec.h and softmax. Products and
 * sums stand apart (no fused ones), so every instruction set gives the same bits. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/smaller.h"
#include "common/math/activation.h"
#include "common/math/activation_scalar.h"
#include "common/math/tiny.h"
#include "common/math/transpose.h"
#include "common/math/vec.h"
#include "common/math/vec_impl.h"
#include "common/math/vec_sums.h"

/* p 2^k in two factors: k = 128 is beyond one float, and a result below 2^-126
 * must be rounded once. */
ALWAYS_INLINE float times_power(float p, int32_t k)
{
    int32_t half = k >> 1;
    return p * exp_power_of_two(half) * exp_power_of_two(k - half);
}

/* The bounds are where e^x is surely inf and surely 0. */
static const float EXP_HIGHEST = 89.0f, EXP_LOWEST = -104.5f;

ALWAYS_INLINE float exp_of(float x)
{
    x = x > EXP_HIGHEST ? EXP_HIGHEST : x;
    x = x < EXP_LOWEST ? EXP_LOWEST : x;
    int32_t k;
    float p = exp_series(exp_reduced(x, &k));
    return times_power(p, k);
}

static const struct exp_cutoff SCORED_GATE = {TINY_VALUE * TINY_VALUE, -71.0f};

/* e[i] = falling_exp(x[i]), for n <= STRIP. It takes several short loops,
 * because a processor overlaps few iterations of one long chain of dependent steps. The series runs
 * over whole vectors, so e needs STRIP_ROOM floats. */
enum { STRIP = 256, WIDEST = 16, STRIP_ROOM = STRIP + WIDEST };

ALWAYS_INLINE void falling_exps(struct exp_cutoff cut, size_t n, const float *restrict x, float *restrict e)
{
    _Alignas(64) int32_t k[STRIP_ROOM];
    const size_t vectors = (n + WIDEST - 1) / WIDEST;
    memset(e + n / WIDEST * WIDEST, 0, WIDEST * sizeof *e);
    memset(k + n / WIDEST * WIDEST, 0, WIDEST * sizeof *k);
    for (size_t i = 0; i < n; i++) e[i] = falling_reduced(cut, x[i], &k[i]);
    for (size_t i = 0; i < vectors * WIDEST; i++) e[i] = falling_power(cut, e[i], k[i]);
}

VECTOR_CLONES void vec_exp(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = exp_of(x[i]);
}

ALWAYS_INLINE void sigmoids(struct exp_cutoff cut, size_t n, const float *x, float *y)
{
    _Alignas(64) float e[STRIP_ROOM];
    for (size_t m; n > 0; n -= m, x += m, y += m) {
        falling_exps(cut, m = smaller(n, STRIP), x, e);
        ELEMENTWISE
        for (size_t i = 0; i < m; i++) y[i] = sigmoid_from(x[i], e[i]);
    }
}

VECTOR_CLONES void vec_sigmoid(size_t n, const float *x, float *y)
{
    sigmoids(USUAL_CUTOFF, n, x, y);
}

VECTOR_CLONES void scoring_sigmoid(size_t n, const float *x, float *y)
{
    sigmoids(SCORED_GATE, n, x, y);
}

VECTOR_CLONES void vec_tanh(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = tanh_of(x[i]);
}

VECTOR_CLONES void vec_tanh_backward(size_t n, const float *y, const float *dy, float *dx)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) dx[i] = tanh_gradient(y[i], dy[i]);
}

VECTOR_CLONES void vec_relu(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = relu_of(x[i]);
}

VECTOR_CLONES void vec_relu_backward(size_t n, const float *y, const float *dy, float *dx)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) dx[i] = relu_gradient(y[i], dy[i]);
}

VECTOR_CLONES void vec_gelu(size_t n, const float *x, float *y)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) y[i] = gelu_of(x[i]);
}

VECTOR_CLONES void vec_gelu_backward(size_t n, const float *x, const float *dy, float *dx)
{
    ELEMENTWISE
    for (size_t i = 0; i < n; i++) dx[i] = gelu_gradient(x[i], dy[i]);
}

VECTOR_CLONES void vec_silu(size_t n, const float *x, float *y)
{
    _Alignas(64) float e[STRIP_ROOM];
    for (size_t m; n > 0; n -= m, x += m, y += m) {
        falling_exps(USUAL_CUTOFF, m = smaller(n, STRIP), x, e);
        ELEMENTWISE
        for (size_t i = 0; i < m; i++) y[i] = silu_from(x[i], e[i]);
    }
}

VECTOR_CLONES void vec_silu_backward(size_t n, const float *x, const float *dy, float *dx)
{
    _Alignas(64) float e[STRIP_ROOM];
    for (size_t m; n > 0; n -= m, x += m, dy += m, dx += m) {
        falling_exps(USUAL_CUTOFF, m = smaller(n, STRIP), x, e);
        ELEMENTWISE
        for (size_t i = 0; i < m; i++) dx[i] = silu_gradient_from(x[i], e[i], dy[i]);
    }
}

/* One chain: zeros among the terms, wherever they stand, leave every partial sum as it is.
 * So a gate that is closed for an expert gives the others the bits they had without it. */
ALWAYS_INLINE float sum_of(size_t n, const float *x)
{
    float s = 0;
    for (size_t i = 0; i < n; i++) s += x[i];
    return s;
}

/* In eight chains by place mod 8; the order matters to speed alone. */
enum { SUMS = 8 };

ALWAYS_INLINE float largest_of(size_t n, const float *x)
{
    float s[SUMS];
    size_t i = 0;
    for (size_t j = 0; j < SUMS; j++) s[j] = x[0];
    for (; i + SUMS <= n; i += SUMS)
        for (size_t j = 0; j < SUMS; j++) s[j] = x[i + j] > s[j] ? x[i + j] : s[j];
    for (size_t j = 0; i + j < n; j++) s[j] = x[i + j] > s[j] ? x[i + j] : s[j];
    for (size_t half = SUMS / 2; half; half /= 2)
        for (size_t j = 0; j < half; j++) s[j] = s[j + half] > s[j] ? s[j + half] : s[j];
    return s[0];
}

ALWAYS_INLINE void softmax_row(struct exp_cutoff cut, size_t n, float *x)
{
    float most = largest_of(n, x);
    for (size_t i = 0; i < n; i++) x[i] = falling_exp(cut, x[i] - most);
    float sum = sum_of(n, x);
    for (size_t i = 0; i < n; i++) x[i] /= sum;
}

/* Short rows, such as those of gates, go through side by side: a row in each lane of a
 * vector, with the operations of softmax_row. */
enum { SQUARE = 8, SIDE = 16, SHORT = STRIP / SIDE };
/* The loop becomes vector instructions; unrolled it does not. */
#define EACH_ROW _Pragma("GCC unroll 1") for (size_t r = 0; r < rows; r++)

ALWAYS_INLINE void softmax_side_by_side(struct exp_cutoff cut, const size_t rows, size_t n, float *x, size_t ld)
{
    _Alignas(64) float t[STRIP], e[STRIP_ROOM], most[SIDE], sum[SIDE] = {0};
    const size_t whole = n / SQUARE * SQUARE;
    for (size_t r = 0; r < rows; r += SQUARE)
        for (size_t i = 0; i < whole; i += SQUARE) transpose_8x8(x + r * ld + i, ld, t + i * rows + r, rows);
    for (size_t i = whole; i < n; i++)
        for (size_t r = 0; r < rows; r++) t[i * rows + r] = x[r * ld + i];
    memcpy(most, t, rows * sizeof *most);
    for (size_t i = 1; i < n; i++) EACH_ROW most[r] = t[i * rows + r] > most[r] ? t[i * rows + r] : most[r];
    for (size_t i = 0; i < n; i++) EACH_ROW t[i * rows + r] -= most[r];
    falling_exps(cut, n * rows, t, e);
    for (size_t i = 0; i < n; i++) EACH_ROW sum[r] += e[i * rows + r];
    for (size_t i = 0; i < n; i++) EACH_ROW e[i * rows + r] /= sum[r];
    for (size_t r = 0; r < rows; r += SQUARE)
        for (size_t i = 0; i < whole; i += SQUARE) transpose_8x8(e + i * rows + r, rows, x + r * ld + i, ld);
    for (size_t i = whole; i < n; i++)
        for (size_t r = 0; r < rows; r++) x[r * ld + i] = e[i * rows + r];
}

ALWAYS_INLINE void softmax_rows(struct exp_cutoff cut, size_t rows, size_t n, float *x, size_t ld)
{
    if (n == 0) return;
    size_t i = 0;
    for (; i + SIDE <= rows && n <= SHORT; i += SIDE) softmax_side_by_side(cut, SIDE, n, x + i * ld, ld);
    for (; i + SQUARE <= rows && n <= SHORT; i += SQUARE) softmax_side_by_side(cut, SQUARE, n, x + i * ld, ld);
    for (; i < rows; i++) softmax_row(cut, n, x + i * ld);
}

VECTOR_CLONES void vec_softmax_rows(size_t rows, size_t n, float *x, size_t ld)
{
    softmax_rows(USUAL_CUTOFF, rows, n, x, ld);
}

VECTOR_CLONES void scoring_softmax_rows(size_t rows, size_t n, float *x, size_t ld)
{
    softmax_rows(SCORED_GATE, rows, n, x, ld);
}

/* ---- softmax of columns ---- */

/* e^x for x <= 0. It is 0 below e^-40, so that products with it are seldom subnormal. */
ALWAYS_INLINE float share_of(float x)
{
    int32_t n;
    float p = exp_series(exp_reduced(x, &n));
    p *= exp_power_of_two(n);
    return x < -40.0f ? 0.0f : p;
}

VECTOR_CLONES void vec_softmax_columns(size_t rows, size_t n, float *x)
{
    float top[VEC_SOFTMAX_COLUMNS], sum[VEC_SOFTMAX_COLUMNS] = {0};
    float *const end = x + rows * n;
    assert(rows > 0 && n <= VEC_SOFTMAX_COLUMNS);
    memcpy(top, x, n * sizeof *x);
    for (const float *row = x + n; row < end; row += n)
        for (size_t i = 0; i < n; i++) top[i] = row[i] > top[i] ? row[i] : top[i];
    for (float *row = x; row < end; row += n)
        for (size_t i = 0; i < n; i++) sum[i] += row[i] = share_of(row[i] - top[i]);
    for (size_t i = 0; i < n; i++) sum[i] = 1.0f / sum[i];
    for (float *row = x; row < end; row += n)
        for (size_t i = 0; i < n; i++) row[i] *= sum[i];
}

VECTOR_CLONES void vec_softmax_columns_backward(size_t rows, size_t n, const float *restrict y,
                                                float *restrict d)
{
    float mean[VEC_SOFTMAX_COLUMNS] = {0};
    assert(n <= VEC_SOFTMAX_COLUMNS);
    for (size_t at = 0; at < rows * n; at += n)
        for (size_t i = 0; i < n; i++) mean[i] += y[at + i] * d[at + i];
    for (size_t at = 0; at < rows * n; at += n)
        for (size_t i = 0; i < n; i++) d[at + i] = y[at + i] * (d[at + i] - mean[i]);
}

/* ---- softmax of a long row ---- */

VECTOR_CLONES void vec_mask_scores(size_t n, const uint32_t *restrict id, uint32_t masked, float *restrict x)
{
    for (size_t i = 0; i < n; i++) x[i] = id[i] == masked ? -__builtin_inff() : x[i];
}

/* Floats as integers in the same order, whose maximum the compiler may take in vectors. The mapping is
 * its own inverse. */
ALWAYS_INLINE int32_t ordered(int32_t bits)
{
    return bits ^ (bits >> 31 & INT32_MAX);
}

VECTOR_CLONES float vec_shares(size_t n, float *x, float *top)
{
    int32_t most, bits;
    memcpy(&bits, top, sizeof bits);
    most = ordered(bits);
    for (size_t i = 0; i < n; i++) {
        memcpy(&bits, x + i, sizeof bits);
        most = ordered(bits) > most ? ordered(bits) : most;
    }
    bits = ordered(most);
    memcpy(top, &bits, sizeof bits);
    const float largest = *top;
    for (size_t i = 0; i < n; i++) x[i] = share_of(x[i] - largest);
    return vec_sum_inline(n, x);
}
