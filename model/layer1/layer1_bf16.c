/* Layer 1 in bf16. The forward pass accumulates a block of columns of y in f32 and then
 * stores it as bf16. The backward pass converts a block of dy to f32 where its rows have
 * to be summed. Inputs are rounded once per batch. */
#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/bf16/bf16.h"
#include "model/layer1/layer1_impl.h"

enum { SUMMED = 128 }; /* distinct embedding rows per product of the backward pass */

/* One term x W of the layer's sum: a span of gathered inputs (struct layer1_run), or one
 * projected feature. */
struct layer1_term {
    size_t offset, width; /* its first row of W, and the number of rows */
    size_t ld;            /* row stride of x, whose rows are padded with zeros */
    uint16_t *x;          /* a row per example, or per distinct id if projected */
    uint32_t *forward;    /* W, packed */
    uint32_t *backward;   /* W transposed and packed; per block of columns if projected */
};

struct layer1_bf16 {
    uint32_t *packed;                           /* dy or s, packed as a right operand */
    _Alignas(64) float s[SUMMED * KERNEL_COLS]; /* dy summed per distinct id */
    _Alignas(64) uint16_t s16[SUMMED * KERNEL_COLS];
    size_t n_terms;
    struct layer1_term *terms; /* the spans, then the projected features */
};

static struct layer1_block next_block(const struct layer1 *l, struct layer1_block k)
{
    return layer1_block_at(l, k.first + k.cols);
}

/* ---- buffers and weights ---- */

static void add_term(const struct layer1 *l, size_t offset, size_t width, size_t rows,
                     struct layer1_bf16 *h, struct arena *arena)
{
    struct layer1_term *t = &h->terms[h->n_terms++];
    t->offset = offset;
    t->width = width;
    t->ld = bf16_depth(l->bf16, width);
    ARENA_ARRAY(arena, t->x, rows * t->ld);
    ARENA_WITH(mem_array, arena, t->forward, bf16_packed(width, l->n_out));
    ARENA_WITH(mem_array, arena, t->backward, bf16_packed(l->n_out + KERNEL_COLS, width));
}

struct layer1_bf16 *layer1_bf16_create(const struct layer1 *l,
                                       const struct model_caps *caps, struct arena *arena)
{
    struct layer1_bf16 *h;
    ARENA_ARRAY(arena, h, 1);
    if (h == NULL) return NULL;
    size_t rows = l->n_runs > 0 && caps->max_rows > SUMMED ? caps->max_rows : SUMMED;
    ARENA_WITH(mem_array, arena, h->packed, bf16_packed(rows, l->n_out));
    ARENA_ARRAY(arena, h->terms, l->n_runs + l->n_project);
    if (h->terms == NULL) return NULL;
    for (size_t i = 0; i < l->n_runs; i++)
        add_term(l, l->runs[i].offset, l->runs[i].width, caps->max_rows, h, arena);
    for (size_t i = 0; i < l->n_project; i++) {
        const struct model_input *in = &l->inputs[l->project[i]];
        add_term(l, l->offset[l->project[i]], in->width, caps->max_distinct[in->place], h,
                 arena);
    }
    return h;
}

static uint32_t *backward_weights(const struct layer1_term *t, struct layer1_block k)
{
    return t->backward + bf16_packed(k.first, t->width);
}

void layer1_bf16_set(const struct layer1 *l, const float *W, struct layer1_work *w)
{
    const size_t N = l->n_out;
    for (size_t i = 0; i < w->bf16->n_terms; i++) {
        const struct layer1_term *t = &w->bf16->terms[i];
        const float *own = W + t->offset * N;
        bf16_pack(false, t->width, N, own, N, t->forward);
        if (i < l->n_runs) {
            if (l->runs[i].has_ids) bf16_pack(true, N, t->width, own, N, t->backward);
            continue;
        }
        for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
             k = next_block(l, k))
            bf16_pack(true, k.cols, t->width, own + k.first, N, backward_weights(t, k));
    }
}

/* ---- forward ---- */

/* Computes y.to = y.from + x W for the first `rows` rows of x and the columns k of W. */
static void multiply(const struct layer1 *l, const struct layer1_term *t, size_t rows,
                     struct layer1_block k, struct kernel_sums y)
{
    const struct gemm g = {.m = rows,
                           .n = k.cols,
                           .k = t->ld,
                           .a.ld = t->ld,
                           .c = y.to,
                           .ldc = y.ld_to,
                           .start = y.from,
                           .ld_start = y.ld_from};
    const uint32_t *weights = t->forward + bf16_packed(t->width, k.first);
    bf16_run(l->bf16, &g, (struct bf16_operands){.b = weights, .a = t->x});
}

void layer1_bf16_product(const struct layer1 *l, size_t i, struct layer1_block k,
                         struct layer1_work *w)
{
    const struct layer1_feature *f = &w->features[i];
    multiply(l, &w->bf16->terms[l->n_runs + i], f->rows.n, k,
             (struct kernel_sums){.to = w->p + f->base * k.cols, .ld_to = k.cols});
}

static void round_inputs(const struct layer1 *l, const struct batch *b,
                         const struct model_rows *rows, struct layer1_work *w)
{
    const struct layer1_term *t = w->bf16->terms;
    for (size_t i = 0; i < l->n_runs; i++, t++) {
        const float *x = layer1_fill_x(l, &l->runs[i], b, rows, w);
        bf16_narrow(b->n_rows, t->width, x, t->width, t->x, t->ld);
    }
    layer1_project_begin(l, b, rows, w);
    for (size_t i = 0; i < l->n_project; i++, t++) {
        const struct kernel_rows *r = &w->features[i].rows;
        bf16_narrow(r->n, t->width, r->e, r->ld, t->x, t->ld);
    }
}

void layer1_bf16_forward(const struct layer1 *l, const float *W, const float *bias,
                         const struct batch *b, const struct model_rows *rows,
                         struct layer1_work *w, uint16_t *y, float *wide)
{
    const size_t N = l->n_out;
    assert(w->bf16 != NULL && b->n_rows <= w->max_rows);
    assert(y != NULL || wide != NULL);
    round_inputs(l, b, rows, w);
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = next_block(l, k)) {
        struct kernel_sums sums = {bias + k.first, 0, w->block, k.cols};
        for (size_t i = 0; i < l->n_runs; i++) {
            multiply(l, &w->bf16->terms[i], b->n_rows, k, sums);
            sums.from = w->block;
            sums.ld_from = k.cols;
        }
        /* With no term at all, this call only copies the bias. */
        if (l->n_project > 0 || l->n_runs == 0)
            layer1_project_block(l, k, W, N, b, w, sums);
        layer1_one_hot_forward(l, k.cols, W + k.first, N, b, w->block, k.cols);
        if (y != NULL) bf16_narrow(b->n_rows, k.cols, w->block, k.cols, y + k.first, N);
        for (size_t r = 0; r < b->n_rows && y == NULL; r++)
            memcpy(wide + r * N + k.first, w->block + r * k.cols, k.cols * sizeof *wide);
    }
}

/* ---- backward ---- */

static void runs_backward(const struct layer1 *l, const struct batch *b,
                          struct layer1_work *w, const uint16_t *dy, float *dW,
                          float *const *row_grad)
{
    const size_t N = l->n_out, B = b->n_rows;
    bf16_pack_narrow(B, N, dy, N, w->bf16->packed);
    for (size_t i = 0; i < l->n_runs; i++) {
        const struct layer1_term *t = &w->bf16->terms[i];
        struct gemm dw = {
            .m = t->width, .n = N, .k = B, .a = {NULL, t->ld, true}, .ldc = N};
        const struct gemm dx = {
            .m = B, .n = t->width, .k = N, .a.ld = N, .c = w->dx, .ldc = t->width};
        dw.c = dW + t->offset * N;
        bf16_run(l->bf16, &dw, (struct bf16_operands){.b = w->bf16->packed, .a = t->x});
        if (!l->runs[i].has_ids) continue;
        bf16_run(l->bf16, &dx, (struct bf16_operands){.b = t->backward, .a = dy});
        layer1_scatter(l, &l->runs[i], b, w, row_grad);
    }
}

/* Computes dW = e^T S and de += S W^T, where e holds the distinct embedding rows of
 * projected feature i, and S the rows of w->block summed per distinct id. */
static void feature_backward(const struct layer1 *l, size_t i, struct layer1_block k,
                             struct layer1_work *w, float *dW)
{
    struct layer1_bf16 *h = w->bf16;
    const struct layer1_term *t = &h->terms[l->n_runs + i];
    const struct kernel_rows *r = &w->features[i].rows;
    struct gemm dw = {.m = t->width, .n = k.cols, .a = {NULL, t->ld, true}};
    struct gemm de = {.n = t->width, .k = k.cols, .a.ld = KERNEL_COLS};
    dw.c = dW + t->offset * l->n_out + k.first;
    dw.ldc = dw.ld_start = l->n_out;
    de.ldc = de.ld_start = r->ld;
    /* The loop runs once even without ids, because that clears dW. */
    for (size_t u = 0; u == 0 || u < r->n; u += SUMMED) {
        size_t n = dw.k = de.m = r->n - u < SUMMED ? r->n - u : SUMMED;
        de.start = de.c = r->de + u * r->ld;
        k.kernels->sum(r, u, n, w->block, k.cols, h->s);
        bf16_narrow(n, k.cols, h->s, KERNEL_COLS, h->s16, KERNEL_COLS);
        bf16_pack_narrow(n, k.cols, h->s16, KERNEL_COLS, h->packed);
        bf16_run(l->bf16, &dw,
                 (struct bf16_operands){.b = h->packed, .a = t->x + u * t->ld});
        bf16_run(l->bf16, &de,
                 (struct bf16_operands){.b = backward_weights(t, k), .a = h->s16});
        dw.start = dw.c;
    }
}

void layer1_bf16_backward(const struct layer1 *l, const struct batch *b,
                          struct layer1_work *w, const uint16_t *dy, float *dW,
                          float *dbias, float *const *row_grad)
{
    const size_t N = l->n_out;
    assert(w->bf16 != NULL && b->n_rows <= w->max_rows);
    memset(dbias, 0, N * sizeof *dbias);
    bf16_sum_rows(b->n_rows, N, dy, N, dbias);
    if (l->n_runs > 0) runs_backward(l, b, w, dy, dW, row_grad);
    if (l->x_width == l->n_in) return; /* all inputs are gathered */
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = next_block(l, k)) {
        bf16_widen(b->n_rows, k.cols, dy + k.first, N, w->block, k.cols);
        for (size_t i = 0; i < l->n_project; i++) feature_backward(l, i, k, w, dW);
        layer1_one_hot_backward(l, k.cols, b, w->block, k.cols, dW + k.first, N);
    }
    layer1_project_end(l, b, w, row_grad);
}
