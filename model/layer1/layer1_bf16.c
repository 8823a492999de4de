/* Layer 1 on bf16. A block of columns of y is added up in f32 and then stored as bf16; backward
 * widens a block of dy where its rows are summed. Inputs are rounded once a batch. */
#include <string.h>

#include "common/base/mem.h"
#include "common/math/bf16/bf16.h"
#include "model/layer1/layer1_impl.h"

enum { SUMMED = 128 }; /* distinct rows that go through backward together */

/* A run, or a project feature. */
struct term {
    size_t offset, width; /* its rows of W */
    size_t ld;            /* of x, whose rows end with zeros */
    uint16_t *x;          /* inputs of the batch's rows, or distinct rows */
    uint32_t *forward;    /* W, packed */
    uint32_t *back;       /* W transposed; of a feature, block by block */
};

struct layer1_bf16 {
    uint32_t *packed;                           /* dy or s as a second operand */
    _Alignas(64) float s[SUMMED * KERNEL_COLS]; /* sums of dy */
    _Alignas(64) uint16_t s16[SUMMED * KERNEL_COLS];
    size_t n_terms;
    struct term terms[]; /* runs, then features */
};

static struct layer1_block next_block(const struct layer1 *l, struct layer1_block k)
{
    return layer1_block_at(l, k.first + k.cols);
}

/* ---- making ---- */

static bool add_term(const struct layer1 *l, size_t offset, size_t width, size_t rows,
                     struct layer1_bf16 *h)
{
    struct term *t = &h->terms[h->n_terms++];
    *t =
        (struct term){.offset = offset, .width = width, .ld = bf16_depth(l->bf16, width)};
    t->x = mem_zeroed(rows * t->ld, sizeof *t->x);
    t->forward = mem_array(bf16_packed(width, l->n_out), sizeof *t->forward);
    t->back = mem_array(bf16_packed(l->n_out + KERNEL_COLS, width), sizeof *t->back);
    return t->x != NULL && t->forward != NULL && t->back != NULL;
}

struct layer1_bf16 *layer1_bf16_create(const struct layer1 *l,
                                       const struct model_caps *caps)
{
    struct layer1_bf16 *h =
        mem_zeroed(1, sizeof *h + (l->n_runs + l->n_project) * sizeof *h->terms);
    if (h == NULL) return NULL;
    size_t rows = l->n_runs > 0 && caps->max_rows > SUMMED ? caps->max_rows : SUMMED;
    h->packed = mem_array(bf16_packed(rows, l->n_out), sizeof *h->packed);
    bool ok = h->packed != NULL;
    for (size_t i = 0; i < l->n_runs && ok; i++)
        ok = add_term(l, l->runs[i].offset, l->runs[i].width, caps->max_rows, h);
    for (size_t i = 0; i < l->n_project && ok; i++) {
        const struct model_input *in = &l->inputs[l->project[i]];
        ok = add_term(l, l->offset[l->project[i]], in->width,
                      caps->max_distinct[in->place], h);
    }
    if (ok) return h;
    layer1_bf16_destroy(h);
    return NULL;
}

void layer1_bf16_destroy(struct layer1_bf16 *h)
{
    for (size_t i = 0; h != NULL && i < h->n_terms; i++) {
        mem_free(h->terms[i].x);
        mem_free(h->terms[i].forward);
        mem_free(h->terms[i].back);
    }
    if (h != NULL) mem_free(h->packed);
    mem_free(h);
}

static uint32_t *back_of_block(const struct term *t, struct layer1_block k)
{
    return t->back + bf16_packed(k.first, t->width);
}

void layer1_bf16_set(const struct layer1 *l, const float *W, struct layer1_work *w)
{
    const size_t N = l->n_out;
    for (size_t i = 0; i < w->bf16->n_terms; i++) {
        const struct term *t = &w->bf16->terms[i];
        const float *own = W + t->offset * N;
        bf16_pack(false, t->width, N, own, N, t->forward);
        if (i < l->n_runs) {
            if (l->runs[i].has_ids) bf16_pack(true, N, t->width, own, N, t->back);
            continue;
        }
        for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
             k = next_block(l, k))
            bf16_pack(true, k.cols, t->width, own + k.first, N, back_of_block(t, k));
    }
}

/* ---- forward ---- */

/* y.to = y.from + the first rows of t->x times a block of its weights. */
static void multiply(const struct layer1 *l, const struct term *t, size_t rows,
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
    const struct term *t = w->bf16->terms;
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
    round_inputs(l, b, rows, w);
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = next_block(l, k)) {
        struct kernel_sums sums = {bias + k.first, 0, w->block, k.cols};
        for (size_t i = 0; i < l->n_runs; i++) {
            multiply(l, &w->bf16->terms[i], b->n_rows, k, sums);
            sums.from = w->block;
            sums.ld_from = k.cols;
        }
        /* Without features, this copies the bias. */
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
        const struct term *t = &w->bf16->terms[i];
        struct gemm dw = {
            .m = t->width, .n = N, .k = B, .a = {NULL, t->ld, true}, .ldc = N};
        const struct gemm dx = {
            .m = B, .n = t->width, .k = N, .a.ld = N, .c = w->dx, .ldc = t->width};
        dw.c = dW + t->offset * N;
        bf16_run(l->bf16, &dw, (struct bf16_operands){.b = w->bf16->packed, .a = t->x});
        if (!l->runs[i].has_ids) continue;
        bf16_run(l->bf16, &dx, (struct bf16_operands){.b = t->back, .a = dy});
        layer1_scatter(l, &l->runs[i], b, w, row_grad);
    }
}

/* With S the sums of w->block for each distinct row: dW = e^T S, de += S W^T. */
static void feature_backward(const struct layer1 *l, size_t i, struct layer1_block k,
                             struct layer1_work *w, float *dW)
{
    struct layer1_bf16 *h = w->bf16;
    const struct term *t = &h->terms[l->n_runs + i];
    const struct kernel_rows *r = &w->features[i].rows;
    struct gemm dw = {.m = t->width, .n = k.cols, .a = {NULL, t->ld, true}};
    struct gemm de = {.n = t->width, .k = k.cols, .a.ld = KERNEL_COLS};
    dw.c = dW + t->offset * l->n_out + k.first;
    dw.ldc = dw.ld_start = l->n_out;
    de.ldc = de.ld_start = r->ld;
    for (size_t u = 0; u == 0 || u < r->n;
         u += SUMMED) { /* without rows, dW is cleared */
        size_t n = dw.k = de.m = r->n - u < SUMMED ? r->n - u : SUMMED;
        de.start = de.c = r->de + u * r->ld;
        k.kernels->sum(r, u, n, w->block, k.cols, h->s);
        bf16_narrow(n, k.cols, h->s, KERNEL_COLS, h->s16, KERNEL_COLS);
        bf16_pack_narrow(n, k.cols, h->s16, KERNEL_COLS, h->packed);
        bf16_run(l->bf16, &dw,
                 (struct bf16_operands){.b = h->packed, .a = t->x + u * t->ld});
        bf16_run(l->bf16, &de,
                 (struct bf16_operands){.b = back_of_block(t, k), .a = h->s16});
        dw.start = dw.c;
    }
}

void layer1_bf16_backward(const struct layer1 *l, const struct batch *b,
                          struct layer1_work *w, const uint16_t *dy, float *dW,
                          float *dbias, float *const *row_grad)
{
    const size_t N = l->n_out;
    memset(dbias, 0, N * sizeof *dbias);
    bf16_sum_rows(b->n_rows, N, dy, N, dbias);
    if (l->n_runs > 0) runs_backward(l, b, w, dy, dW, row_grad);
    if (l->x_width == l->n_in) return; /* one run has all inputs */
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = next_block(l, k)) {
        bf16_widen(b->n_rows, k.cols, dy + k.first, N, w->block, k.cols);
        for (size_t i = 0; i < l->n_project; i++) feature_backward(l, i, k, w, dW);
        layer1_one_hot_backward(l, k.cols, b, w->block, k.cols, dW + k.first, N);
    }
    layer1_project_end(l, b, w, row_grad);
}
