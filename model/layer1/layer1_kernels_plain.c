/* The same kernels in plain C: for machines without AVX2, and for the last
 * columns where a block is narrower than a vector. Any number of columns. */
#include "model/layer1/layer1_kernels.h"

#include <string.h>

static void product(const struct kernel_rows *r, const float *W, size_t ldw, size_t cols, float *p)
{
    memset(p, 0, r->n * cols * sizeof *p);
    for (size_t u = 0; u < r->n; u++)
        for (size_t d = 0; d < r->dim; d++)
            for (size_t c = 0; c < cols; c++) p[u * cols + c] += r->e[u * r->ld + d] * W[d * ldw + c];
}

static void gather(struct kernel_index index, const float *p, size_t cols, struct kernel_sums y)
{
    for (size_t s = 0; s < index.B; s++) {
        float *to = memmove(y.to + s * y.ld_to, y.from + s * y.ld_from, cols * sizeof *to);
        for (size_t f = 0; f < index.F; f++)
            for (size_t c = 0; c < cols; c++) to[c] += p[(size_t)index.row[s * index.ld + f] * cols + c];
    }
}

static void gather_multi(size_t B, const uint32_t *off, const uint32_t *idx, const float *factor,
                         const float *scale, const float *p, size_t cols, float *y, size_t ldy)
{
    for (size_t s = 0; s < B; s++) {
        float sum[KERNEL_COLS] = {0};
        for (uint32_t o = off[s]; o < off[s + 1]; o++)
            for (size_t c = 0; c < cols; c++)
                sum[c] += (factor ? factor[o] : 1) * p[(size_t)idx[o] * cols + c];
        for (size_t c = 0; c < cols; c++) y[s * ldy + c] += scale ? scale[s] * sum[c] : sum[c];
    }
}

static void sum_rows(const struct kernel_rows *r, size_t first, size_t n, const float *dy,
                     size_t cols, float *s)
{
    for (size_t u = first; u < first + n; u++, s += KERNEL_COLS) {
        memset(s, 0, cols * sizeof *s);
        for (uint32_t o = r->t_off[u]; o < r->t_off[u + 1]; o++) {
            float factor = r->factor ? r->factor[o] : r->scale ? r->scale[r->t_row[o]] : 1.0f;
            for (size_t c = 0; c < cols; c++) s[c] += factor * dy[(size_t)r->t_row[o] * cols + c];
        }
    }
}

static void backward(const struct kernel_rows *r, const float *dy, const float *W, size_t ldw,
                     size_t cols, float *dW, size_t lddw)
{
    for (size_t d = 0; d < r->dim; d++) memset(dW + d * lddw, 0, cols * sizeof *dW);
    for (size_t u = 0; u < r->n; u++) {
        float s[KERNEL_COLS];
        sum_rows(r, u, 1, dy, cols, s);
        for (size_t d = 0; d < r->dim; d++) {
            float sum = 0, x = r->e[u * r->ld + d];
            for (size_t c = 0; c < cols; c++) {
                dW[d * lddw + c] += x * s[c];
                sum += s[c] * W[d * ldw + c];
            }
            r->de[u * r->ld + d] += sum;
        }
    }
}

const struct layer1_kernels layer1_kernels_plain = {
    "plain", 1, product, gather, gather_multi, sum_rows, backward};

const struct layer1_kernels *layer1_kernels_pick(void)
{
#if defined(__x86_64__)
    __builtin_cpu_init();
    if (__builtin_cpu_supports("avx512f")) return &layer1_kernels_avx512;
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) return &layer1_kernels_avx2;
#endif
    return &layer1_kernels_plain;
}
