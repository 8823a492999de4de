#include "model/layers/mix.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/math/transpose.h"

typedef float v8 VECTOR_OF(32);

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

enum { USES = 4 }; /* that go through together, so that f is loaded once for them */

/* sums[j]: the sum of the lanes of q[j], ((0 + 4) + (2 + 6)) + ((1 + 5) + (3 + 7)). */
ALWAYS_INLINE void add_lanes(const v8 q[USES], float sums[USES])
{
    v8 a = TRANSPOSE_PICK(q[0], q[2], 0, 1, 2, 3, 8, 9, 10, 11) +
           TRANSPOSE_PICK(q[0], q[2], 4, 5, 6, 7, 12, 13, 14, 15);
    v8 b = TRANSPOSE_PICK(q[1], q[3], 0, 1, 2, 3, 8, 9, 10, 11) +
           TRANSPOSE_PICK(q[1], q[3], 4, 5, 6, 7, 12, 13, 14, 15);
    v8 c = TRANSPOSE_PICK(a, b, 0, 1, 8, 9, 4, 5, 12, 13) +
           TRANSPOSE_PICK(a, b, 2, 3, 10, 11, 6, 7, 14, 15);
    c += TRANSPOSE_PICK(c, c, 1, 0, 3, 2, 5, 4, 7, 6);
#pragma GCC unroll 4
    for (size_t j = 0; j < USES; j++) sums[j] = c[2 * j];
}

ALWAYS_INLINE void backward_rows(const size_t n, size_t rows, size_t width, struct mix_rows f,
                                 const struct mix_use *use, struct mix_rows df, bool add)
{
    for (size_t r = 0; r < rows; r++, f.p += f.ld, df.p += df.ld) {
        const float *d[USES];
        float g[USES], sums[USES];
        v8 q[USES] = {{0}};
#pragma GCC unroll 4
        for (size_t j = 0; j < n; j++) {
            d[j] = use[j].d.p + r * use[j].d.ld;
            g[j] = use[j].factor * use[j].g.p[r * use[j].g.ld];
        }
        for (size_t c = 0; c < width; c += 8) {
            v8 fc = *(const v8 *)(f.p + c);
            v8 sum = add ? *(const v8 *)(df.p + c) : (v8){0};
            PREFETCH(f.p + width + c); /* experts often lie side by side */
            PREFETCH(df.p + width + c);
#pragma GCC unroll 4
            for (size_t j = 0; j < n; j++) {
                v8 dc = *(const v8 *)(d[j] + c);
                q[j] = q[j] + dc * fc;
                sum = sum + dc * g[j];
            }
            *(v8 *)(df.p + c) = sum;
        }
        add_lanes(q, sums);
#pragma GCC unroll 4
        for (size_t j = 0; j < n; j++) use[j].q.p[r * use[j].q.ld] = sums[j];
    }
}

VECTOR_CLONES
void mix_backward(size_t rows, size_t n, size_t width, struct mix_rows f,
                  const struct mix_use *use, struct mix_rows df, bool add)
{
    for (size_t r = 0; r < rows && n == 0 && !add; r++)
        memset(df.p + r * df.ld, 0, width * sizeof *df.p);
    for (size_t j = 0; j < n; j += USES) {
        switch (n - j) {
        case 1:
            backward_rows(1, rows, width, f, use + j, df, add || j > 0);
            break;
        case 2:
            backward_rows(2, rows, width, f, use + j, df, add || j > 0);
            break;
        case 3:
            backward_rows(3, rows, width, f, use + j, df, add || j > 0);
            break;
        default:
            backward_rows(USES, rows, width, f, use + j, df, add || j > 0);
            break;
        }
    }
}

/* With q_i = <dL/df, f_i>, dL/d(gate output)_i = g_i (q_i - sum_j g_j q_j).
 */
void mix_softmax_backward(size_t rows, size_t n, struct mix_rows g, struct mix_rows q)
{
    for (size_t r = 0; r < rows; r++) {
        const float *gr = g.p + r * g.ld;
        float *qr = q.p + r * q.ld;
        float mean = 0;
        for (size_t i = 0; i < n; i++) mean += gr[i] * qr[i];
        for (size_t i = 0; i < n; i++) qr[i] = gr[i] * (qr[i] - mean);
    }
}
