#include "model/layers/mix.h"

#include <stdint.h>

#include "common/base/compiler.h"
#include "common/math/transpose.h"

enum { MIX_TILE = 64 }; /* floats */
#define EACH_COLUMN(j, N) _Pragma("GCC unroll 64") for (size_t j = 0; j < (N); j++)

/* Columns [c, c + columns) of row r of a mixture. Unrolled, the sums stay in registers, which are
 * as wide as the processor has them. */
ALWAYS_INLINE void mix_columns(const size_t columns, size_t n, const float *g,
                               const struct mix_rows *f, size_t r, size_t c, float *out)
{
    float sum[MIX_TILE];
    const float *expert = f[0].p + r * f[0].ld + c;
    EACH_COLUMN(j, columns) sum[j] = expert[j] * g[0];
    for (size_t i = 1; i < n; i++) {
        expert = f[i].p + r * f[i].ld + c;
        EACH_COLUMN(j, columns) sum[j] = sum[j] + expert[j] * g[i];
    }
    EACH_COLUMN(j, columns) out[c + j] = sum[j];
}

VECTOR_CLONES
void mix_forward(size_t rows, size_t n, size_t width, struct mix_rows g,
                 const struct mix_rows *f, struct mix_rows out)
{
    for (size_t r = 0; r < rows; r++, g.p += g.ld, out.p += out.ld) {
        size_t c = 0;
        for (; c + 64 <= width; c += 64) mix_columns(64, n, g.p, f, r, c, out.p);
        for (; c + 32 <= width; c += 32) mix_columns(32, n, g.p, f, r, c, out.p);
        for (; c < width; c += 8) mix_columns(8, n, g.p, f, r, c, out.p);
    }
}

enum { ROWS = 1 };
typedef float lanes VECTOR_OF(32);
typedef int32_t lane_bits VECTOR_OF(32);
#define LOAD_ROWS(p, next) ((void)(next), *(const lanes *)(p))
#define STORE_ROWS(p, next, v) (*(lanes *)(p) = (v))
#define SPREAD_ROWS(p, next) ((lanes){*(p), *(p), *(p), *(p), *(p), *(p), *(p), *(p)})
/* By the sign of the negated bits, since a comparison would be split into scalars where registers are
 * narrower than this vector. */
#define WHERE_NONZERO(test, v) ((lanes)((lane_bits)(v) & (-((lane_bits)(test) & INT32_MAX) >> 31)))
#define PICK TRANSPOSE_PICK
#include "model/layers/mix_backward.inc"

VECTOR_CLONES
static void backward_row_by_row(struct range rows, size_t n, const struct mix_expert *experts)
{
    backward_experts(rows, n, experts);
}

void mix_backward(struct range rows, size_t n, const struct mix_expert *experts)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx512f")) {
        mix_backward_avx512(rows, n, experts);
        return;
    }
#endif
    backward_row_by_row(rows, n, experts);
}

/* The sums of several rows advance together, since each is one chain. */
ALWAYS_INLINE void softmax_rows_backward(const size_t rows, size_t n, struct mix_rows g, struct mix_rows q)
{
    typedef float v4 LOOSE_VECTOR_OF(16);
    float mean[4] = {0};
    for (size_t i = 0; i < n; i++) EACH_COLUMN(r, rows) mean[r] += g.p[r * g.ld + i] * q.p[r * q.ld + i];
    size_t i = 0;
    for (; i + 4 <= n; i += 4)
        EACH_COLUMN(r, rows) {
            v4 *to = (v4 *)(q.p + r * q.ld + i);
            *to = *(const v4 *)(g.p + r * g.ld + i) * (*to - mean[r]);
        }
    for (; i < n; i++) EACH_COLUMN(r, rows) q.p[r * q.ld + i] = g.p[r * g.ld + i] * (q.p[r * q.ld + i] - mean[r]);
}

/* With q_i = <dL/df, f_i>, dL/d(gate output)_i = g_i (q_i - sum_j g_j q_j).
 */
VECTOR_CLONES
void mix_softmax_backward(size_t rows, size_t n, struct mix_rows g, struct mix_rows q)
{
    for (; rows >= 4; rows -= 4, g.p += 4 * g.ld, q.p += 4 * q.ld) softmax_rows_backward(4, n, g, q);
    for (; rows > 0; rows--, g.p += g.ld, q.p += q.ld) softmax_rows_backward(1, n, g, q);
}
