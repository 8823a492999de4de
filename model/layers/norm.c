/* Layer normalisation (norm.h). A row's steps wait for one another, so each step takes several rows
 * before the next begins. */
#include "model/layers/norm.h"

#include "common/base/smaller.h"
#include "common/math/vec_sums.h"

enum { V8 = 8, GROUP = 8 /* rows */ };
typedef float v8 LOOSE_VECTOR_OF(32);
#define AT(x) (*(v8 *)(x))
#define READ(x) (*(const v8 *)(x))

ALWAYS_INLINE void subtract(size_t n, float a, float *x)
{
    size_t i = 0;
    for (; i + V8 <= n; i += V8) AT(x + i) -= a;
    for (; i < n; i++) x[i] -= a;
}

/* xhat = scale y, and then y = gain xhat + bias. xhat may be y. */
ALWAYS_INLINE void scale_row(size_t n, float scale, const float *gain, const float *bias, float *y, float *xhat)
{
    size_t i = 0;
    for (; i + V8 <= n; i += V8) {
        const v8 x = AT(xhat + i) = READ(y + i) * scale;
        AT(y + i) = READ(gain + i) * x + READ(bias + i);
    }
    for (; i < n; i++) {
        const float x = xhat[i] = y[i] * scale;
        y[i] = gain[i] * x + bias[i];
    }
}

VECTOR_CLONES
void norm_forward(size_t rows, size_t n, const float *gain, const float *bias, float *y,
                  size_t ld, float *memory)
{
    for (size_t first = 0; first < rows; first += GROUP, y += GROUP * ld) {
        const size_t some = smaller(rows - first, GROUP);
        float mean[GROUP], scale[GROUP];
        for (size_t r = 0; r < some; r++) mean[r] = vec_sum_inline(n, y + r * ld) / (float)n;
        for (size_t r = 0; r < some; r++) subtract(n, mean[r], y + r * ld);
        for (size_t r = 0; r < some; r++) {
            float variance = vec_dot_inline(n, y + r * ld, y + r * ld) / (float)n;
            scale[r] = 1.0f / __builtin_sqrtf(variance + NORM_EPS);
        }
        for (size_t r = 0; r < some; r++) {
            float *xhat = memory != NULL ? memory + (first + r) * NORM_MEMORY(n) : y + r * ld;
            scale_row(n, scale[r], gain, bias, y + r * ld, xhat);
            if (memory != NULL) xhat[2 * n] = scale[r];
        }
    }
}

/* Keeps dy as the terms of the bias's gradient, and turns it into d = gain dy. */
ALWAYS_INLINE void begin_row(size_t n, const float *gain, float *dbias, float *dy)
{
    size_t i = 0;
    for (; i + V8 <= n; i += V8) {
        const v8 d = AT(dbias + i) = READ(dy + i);
        AT(dy + i) = d * READ(gain + i);
    }
    for (; i < n; i++) {
        dbias[i] = dy[i];
        dy[i] *= gain[i];
    }
}

/* dx = scale (d - mean(d) - xhat mean(d xhat)). xhat becomes the terms of the gain's gradient. */
ALWAYS_INLINE void end_row(size_t n, float mean, float along, float *memory, float *d)
{
    const float scale = memory[2 * n], *dbias = memory + n;
    float *xhat = memory;
    size_t i = 0;
    for (; i + V8 <= n; i += V8) {
        AT(d + i) = scale * (READ(d + i) - mean - READ(xhat + i) * along);
        AT(xhat + i) *= READ(dbias + i);
    }
    for (; i < n; i++) {
        d[i] = scale * (d[i] - mean - xhat[i] * along);
        xhat[i] *= dbias[i];
    }
}

VECTOR_CLONES
void norm_backward(size_t rows, size_t n, const float *gain, float *memory, float *dy,
                   size_t ld)
{
    const size_t kept = NORM_MEMORY(n);
    for (size_t first = 0; first < rows; first += GROUP, dy += GROUP * ld, memory += GROUP * kept) {
        const size_t some = smaller(rows - first, GROUP);
        float mean[GROUP], along[GROUP];
        for (size_t r = 0; r < some; r++) begin_row(n, gain, memory + r * kept + n, dy + r * ld);
        for (size_t r = 0; r < some; r++) {
            mean[r] = vec_sum_inline(n, dy + r * ld) / (float)n;
            along[r] = vec_dot_inline(n, dy + r * ld, memory + r * kept) / (float)n;
        }
        for (size_t r = 0; r < some; r++) end_row(n, mean[r], along[r], memory + r * kept, dy + r * ld);
    }
}
