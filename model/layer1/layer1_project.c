/* Project -> gather: E[u] W_f once per distinct row, then sums per example; and
 * backward S[u] = sum of dy, dW_f = E^T S, dE = S W_f^T. Column block by column
 * block, and forward group by group of features, so that projected rows stay in the
 * second-level cache. */
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/vec.h"
#include "model/layer1/layer1_impl.h"
#include "model/layers/layers.h"

enum {
    GROUP_ROWS = 640, /* a group ends with the feature that brings its distinct rows to this */
    LINE = 16         /* floats of a cache line */
};

static size_t padded(size_t dim)
{
    return (dim + DIM_MULTIPLE - 1) / DIM_MULTIPLE * DIM_MULTIPLE;
}

/* Pack every feature's distinct rows. */
static void pack(const struct layer1 *l, const struct batch *b, const struct model_rows *rows,
                 struct layer1_work *w)
{
    float *e = w->e, *de = w->de;
    for (size_t i = 0; i < l->n_project; i++) {
        size_t input = l->project[i];
        const struct model_input *in = &l->inputs[input];
        const struct batch_id *id = &b->ids[in->place];
        size_t dim = l->table_dim[in->table], ld = padded(dim);
        w->features[i] = (struct layer1_feature){
            .rows = {id->n_distinct, dim, ld, e, de, id->t_off, id->t_row, layer1_scale(l, b, input, w), id->t_factor,
                     w->space},
            .single = id->off == NULL,
            .input = input};
        for (size_t u = 0; u < id->n_distinct; u++) {
            layer1_copy_row(dim, layer1_row(l, b, rows, in, u), e + u * ld);
            if (ld > dim) memset(e + u * ld + dim, 0, (ld - dim) * sizeof *e);
        }
        memset(de, 0, id->n_distinct * ld * sizeof *de);
        e += id->n_distinct * ld;
        de += id->n_distinct * ld;
    }
}

/* Cuts the single-valued features in groups that fill p together; index[s, f]: the row of p.
 * Gives the number of these features. */
static size_t index_rows(const struct layer1 *l, const struct batch *b, struct layer1_work *w)
{
    size_t n_single = 0, column = 0, base = 0;
    for (size_t i = 0; i < l->n_project; i++) n_single += w->features[i].single;
    for (size_t i = 0; i < l->n_project; i++) {
        struct layer1_feature *f = &w->features[i];
        const uint32_t *idx = b->ids[l->inputs[f->input].place].idx;
        if (!f->single) continue;
        for (size_t s = 0; s < b->n_rows; s++) w->index[s * n_single + column] = (uint32_t)base + idx[s];
        column++;
        f->base = base;
        f->closes = base + f->rows.n >= GROUP_ROWS && column < n_single;
        base = f->closes ? 0 : base + f->rows.n;
    }
    return n_single;
}

void layer1_project_begin(const struct layer1 *l, const struct batch *b,
                          const struct model_rows *rows, struct layer1_work *w)
{
    pack(l, b, rows, w);
    w->n_single = index_rows(l, b, w);
}

struct layer1_block layer1_block_at(const struct layer1 *l, size_t first)
{
    for (size_t cols = KERNEL_COLS; cols >= 16; cols /= 2)
        if (l->n_out - first >= cols) return (struct layer1_block){first, cols, l->kernels};
    return (struct layer1_block){first, l->n_out - first, &layer1_kernels_plain};
}

/* Feature i's part of a block of W: its pieces are too short for the processor to
 * fetch them ahead by itself. */
ALWAYS_INLINE void prefetch(const struct layer1 *l, size_t i, struct layer1_block k, const float *W, size_t ldw)
{
    if (i == l->n_project) return;
    W += l->offset[l->project[i]] * ldw + k.first;
    for (size_t d = 0; d < l->inputs[l->project[i]].width; d++, W += ldw)
        for (size_t c = 0; c < k.cols; c += LINE) PREFETCH(W + c);
}

/* Feature i's distinct rows times its weights, into p. */
static void project(const struct layer1 *l, size_t i, struct layer1_block k, const float *W, size_t ldw,
                    struct layer1_work *w)
{
    const struct layer1_feature *f = &w->features[i];
    if (l->bf16) {
        layer1_bf16_product(l, i, k, w);
        return;
    }
    prefetch(l, i + 1, k, W, ldw);
    W += l->offset[f->input] * ldw + k.first;
    k.kernels->product(&f->rows, W, ldw, k.cols, w->p + f->base * k.cols);
}

/* Between two groups the sums wait in w->block. */
static void add_singles(const struct layer1 *l, struct layer1_block k, const float *W, size_t ldw,
                        struct kernel_index index, struct layer1_work *w, struct kernel_sums y)
{
    for (size_t i = 0; i < l->n_project; i++) {
        if (!w->features[i].single) continue;
        project(l, i, k, W, ldw, w);
        index.F++;
        if (!w->features[i].closes) continue;
        k.kernels->gather(index, w->p, k.cols, (struct kernel_sums){y.from, y.ld_from, w->block, k.cols});
        y.from = w->block;
        y.ld_from = k.cols;
        index.row += index.F;
        index.F = 0;
    }
    k.kernels->gather(index, w->p, k.cols, y);
}

void layer1_project_block(const struct layer1 *l, struct layer1_block k, const float *W, size_t ldw,
                          const struct batch *b, struct layer1_work *w, struct kernel_sums y)
{
    const struct kernel_index index = {.B = b->n_rows, .ld = w->n_single, .row = w->index};
    add_singles(l, k, W, ldw, index, w, y);
    for (size_t i = 0; i < l->n_project; i++) {
        const struct layer1_feature *f = &w->features[i];
        const struct batch_id *id = &b->ids[l->inputs[f->input].place];
        if (f->single) continue;
        project(l, i, k, W, ldw, w);
        k.kernels->gather_multi(b->n_rows, id->off, id->idx, id->factor, f->rows.scale, w->p, k.cols,
                                y.to, y.ld_to);
    }
}

void layer1_project_forward(const struct layer1 *l, const float *W, size_t ldw, const struct batch *b,
                            const struct model_rows *rows, struct layer1_work *w, struct kernel_sums y)
{
    layer1_project_begin(l, b, rows, w);
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = layer1_block_at(l, k.first + k.cols)) {
        layer1_project_block(l, k, W, ldw, b, w, y);
        y.from += k.cols;
        y.to += k.cols;
    }
}

void layer1_project_backward(const struct layer1 *l, const float *W, size_t ldw, const struct batch *b,
                             struct layer1_work *w, const float *dy, size_t ldy, float *dW,
                             float *dbias, float *const *row_grad)
{
    for (struct layer1_block k = layer1_block_at(l, 0); k.cols > 0;
         k = layer1_block_at(l, k.first + k.cols)) {
        const struct kernel_sums copy = {dy + k.first, ldy, w->block, k.cols};
        k.kernels->gather((struct kernel_index){.B = b->n_rows}, NULL, k.cols, copy);
        layers_sum_rows(b->n_rows, k.cols, w->block, k.cols, dbias + k.first);
        for (size_t i = 0; i < l->n_project; i++) {
            const struct layer1_feature *f = &w->features[i];
            size_t at = l->offset[f->input] * ldw + k.first;
            k.kernels->backward(&f->rows, w->block, W + at, ldw, k.cols, dW + at, ldw);
        }
    }
    layer1_project_end(l, b, w, row_grad);
}

void layer1_project_end(const struct layer1 *l, const struct batch *b, const struct layer1_work *w,
                        float *const *row_grad)
{
    for (size_t i = 0; i < l->n_project; i++) {
        const struct kernel_rows *r = &w->features[i].rows;
        const struct model_input *in = &l->inputs[w->features[i].input];
        const uint32_t *row = b->ids[in->place].row;
        float *grad = row_grad[in->table];
        for (size_t u = 0; u < r->n; u++) vec_add(r->dim, r->de + u * r->ld, grad + row[u] * r->dim);
    }
}
