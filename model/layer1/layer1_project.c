/* Project -> gather: P = E W_f once per distinct row, then sums per example; and backward
 * S[u] = sum of dy, dW_f = E^T S, dE = S W_f^T. The sums go column block by column block, so
 * that what they read stays in the cache. Levels of one_hot features are summed in the same
 * way, straight into dW. These products are always in f32. */
#include <string.h>

#include "common/math/vec.h"
#include "model/layer1/layer1_impl.h"
#include "model/layers/gather.h"

static bool has_scale(const struct layer1_feature *f)
{
    return f->id->off != NULL && f->input->pool != POOL_SUM && f->id->factor == NULL;
}

/* The cycles of a product of one distinct row with its weights. */
static uint64_t row_cost(const struct layer1_feature *f)
{
    return (f->ld + 4) * f->w.out / LINE;
}

/* ---- memory ---- */

/* The source of a feature's row gradients: dE = S W_f^T. */
static void add_gradients(const struct row_source *s, const struct batch_id *id, struct range distinct,
                          struct row_target to)
{
    const struct layer1_work *w = s->owner;
    const struct layer1_feature *f = &w->features[s->which];
    gemm_chain(&(struct gemm){.m = distinct.end - distinct.first, .n = f->w.in, .k = f->w.out,
                              .a = {w->p + (f->base + distinct.first) * w->ldp, w->ldp, false},
                              .b = {w->params + f->w.w, f->w.ldw, true},
                              .c = f->de + distinct.first * f->ld, .ldc = f->ld});
    for (size_t u = distinct.first; u < distinct.end; u++)
        vec_add(f->w.in, f->de + u * f->ld, to.rows + id->row[u] * to.ld);
}

enum status layer1_project_allocate(struct layer1_work *w, const struct model_caps *caps,
                                    struct row_grads *row_grads, struct error *err)
{
    const struct layer1 *l = w->l;
    size_t N = l->n_out, rows = 0;
    ARENA_ARRAY(&w->arena, w->features, l->n_project);
    TRY(arena_status(&w->arena, "layer 1", err));
    for (size_t i = 0; i < l->n_project; i++) {
        struct layer1_feature *f = &w->features[i];
        const struct model_input *in = f->input = &l->inputs[l->project[i]];
        size_t most = caps->max_distinct[in->place];
        f->w = (struct matrix){.in = in->width, .out = N, .w = l->w + l->offset[l->project[i]] * N, .ldw = N};
        f->ld = layer1_padded(in->width);
        ARENA_WITH(mem_array, &w->arena, f->e, most * f->ld);
        ARENA_WITH(mem_array, &w->arena, f->de, most * f->ld);
        ARENA_WITH(mem_array, &w->arena, f->scale, w->max_rows);
        rows += most;
        const struct row_source source = {
            .input = in, .add = add_gradients, .id_cost = row_cost(f), .which = i, .owner = w};
        TRY(row_grads_add(row_grads, source, err));
    }
    w->ldp = N % 128 == 0 ? N + LINE : N; /* a block's rows must not share few sets of the cache */
    ARENA_WITH(mem_hot, &w->arena, w->p, rows * w->ldp);
    ARENA_WITH(mem_array, &w->arena, w->index, w->max_rows * l->n_project);
    return arena_status(&w->arena, "layer 1", err);
}

/* ---- forward ---- */

void layer1_project_begin(struct layer1_work *w)
{
    w->n_single = 0;
    for (size_t i = 0, base = 0; i < w->l->n_project; i++) {
        struct layer1_feature *f = &w->features[i];
        f->id = &w->b->ids[f->input->place];
        f->base = base;
        base += f->id->n_distinct;
        w->n_single += f->id->off == NULL;
    }
}

/* Reading a feature's weights costs as much as so many of its rows. */
enum { WEIGHTS_ROWS = 4 };

static uint64_t product_cost(const void *feature, size_t rows)
{
    return rows > 0 ? (rows + WEIGHTS_ROWS) * row_cost(feature) : 0;
}

void layer1_project_prepare(const struct layer1_work *w, struct share *share)
{
    for (size_t i = 0; i < w->l->n_project; i++) {
        const struct layer1_feature *f = &w->features[i];
        size_t dim = f->w.in;
        struct range own = share_take_uneven(share, f->id->n_distinct, product_cost, f);
        if (own.first == own.end) continue;
        for (size_t u = own.first; u < own.end; u++)
            memcpy(f->e + u * f->ld, gather_row(w->rows, f->input->table, f->id->row[u], dim), dim * sizeof *f->e);
        gemm_chain(&(struct gemm){.m = own.end - own.first, .n = f->w.out, .k = dim,
                                  .a = {f->e + own.first * f->ld, f->ld, false},
                                  .b = {w->params + f->w.w, f->w.ldw, false},
                                  .c = w->p + (f->base + own.first) * w->ldp, .ldc = w->ldp});
    }
}

/* Fills the examples' part of w->index and of the lists' pooling factors. */
static void index_examples(const struct layer1_work *w, struct range examples)
{
    for (size_t i = 0, column = 0; i < w->l->n_project; i++) {
        const struct layer1_feature *f = &w->features[i];
        const uint32_t *idx = f->id->idx, *off = f->id->off;
        uint32_t *index = w->index + column, base = (uint32_t)f->base;
        column += off == NULL;
        if (off == NULL)
            for (size_t r = examples.first; r < examples.end; r++) index[r * w->n_single] = base + idx[r];
        else if (has_scale(f))
            for (size_t r = examples.first; r < examples.end; r++)
                f->scale[r] = gather_scale(f->input->pool, off[r + 1] - off[r]);
    }
}

void layer1_project_forward(const struct layer1_work *w, struct range examples, struct kernel_sums y)
{
    const struct layer1 *l = w->l;
    size_t first = examples.first, n = examples.end - first;
    const struct kernel_index singles = {n, w->n_single, w->index + first * w->n_single};
    index_examples(w, examples);
    for (size_t j = 0, cols; (cols = layer1_block_cols(l, j)) > 0; j += cols) {
        l->kernels->gather(singles, (struct kernel_block){w->p + j, w->ldp, cols}, y);
        for (size_t i = 0; i < l->n_project && w->n_single < l->n_project; i++) {
            const struct layer1_feature *f = &w->features[i];
            if (f->id->off == NULL) continue;
            const struct kernel_lists lists = {n, f->id->off + first, f->id->idx, f->id->factor,
                                               has_scale(f) ? f->scale + first : NULL};
            l->kernels->gather_lists(&lists, (struct kernel_block){w->p + f->base * w->ldp + j, w->ldp, cols},
                                     y.to, y.ld_to);
        }
        y.from += cols;
        y.to += cols;
    }
}

/* ---- backward ---- */

/* Columns [first, first + cols) of dy. A thread copies them when it first needs them. */
struct dy_block {
    const struct layer1_work *w;
    struct sums_rows dy;
    size_t first, cols;
    float *copy;
    bool copied;
};

static const float *block_rows(struct dy_block *k)
{
    size_t B = k->w->b->n_rows;
    if (k->copied) return k->copy;
    if (k->dy.narrow != NULL)
        bf16_widen(B, k->cols, k->dy.narrow + k->first, k->dy.ld, k->copy, k->cols);
    else
        k->w->l->kernels->gather((struct kernel_index){.B = B}, (struct kernel_block){.cols = k->cols},
                                 (struct kernel_sums){k->dy.wide + k->first, k->dy.ld, k->copy, k->cols});
    k->copied = true;
    return k->copy;
}

struct sum_job {
    const struct batch_id *id;
    size_t lines;
};

static uint64_t sum_cost(const void *arg, size_t distinct)
{
    const struct sum_job *job = arg;
    /* Storing a sum, and leaving its loop at an unforeseen point, costs about four additions. */
    return distinct > 0 ? (job->id->t_off[distinct] + 4 * distinct) * job->lines : 0;
}

static void sum_feature(struct dy_block *k, const struct layer1_feature *f, struct sums *s)
{
    const struct layer1_work *w = k->w;
    const struct sum_job job = {f->id, k->cols / LINE};
    struct range own = share_take_uneven(&s->share, f->id->n_distinct, sum_cost, &job);
    if (own.first == own.end) return;
    const struct kernel_ids ids = {own.end - own.first, f->id->t_off + own.first, f->id->t_row,
                                   f->id->t_factor, has_scale(f) ? f->scale : NULL};
    w->l->kernels->sum(&ids, block_rows(k), k->cols, w->p + (f->base + own.first) * w->ldp + k->first, w->ldp);
}

static void sum_levels(struct dy_block *k, size_t input, struct sums *s)
{
    const struct layer1 *l = k->w->l;
    const struct model_input *in = &l->inputs[input];
    size_t B = k->w->b->n_rows, N = l->n_out;
    if (!share_take_one(&s->share, 3 * (B + in->width) * k->cols / LINE)) return;
    sums_levels(s, l->w + l->offset[input] * N + k->first, N, in->width, k->w->b->one_hot[in->place], B,
                k->cols, block_rows(k), k->cols);
}

static void sum_bias(struct dy_block *k, struct sums *s)
{
    size_t B = k->w->b->n_rows;
    if (!share_take_one(&s->share, B * k->cols / LINE)) return;
    float *sum = memset(s->grad + k->w->l->b + k->first, 0, k->cols * sizeof *sum);
    sums_add_rows(B, k->cols, block_rows(k), k->cols, sum);
    sums_check(s, 1, k->cols, sum, k->cols);
}

void layer1_sums_by_id(const struct layer1_work *w, size_t thread, struct sums_rows dy, struct sums *s)
{
    const struct layer1 *l = w->l;
    for (size_t j = 0, cols; (cols = layer1_block_cols(l, j)) > 0; j += cols) {
        struct dy_block k = {w, dy, j, cols, w->block[thread], false};
        if (l->n_runs == 0) sum_bias(&k, s);
        for (size_t i = 0; i < l->n_project; i++) sum_feature(&k, &w->features[i], s);
        for (size_t i = 0; i < l->n_one_hot; i++) sum_levels(&k, l->one_hot[i], s);
    }
}

void layer1_project_sums(const struct layer1_work *w, struct sums *s)
{
    for (size_t i = 0; i < w->l->n_project; i++) {
        const struct layer1_feature *f = &w->features[i];
        sums_product(s, &f->w, SUMS_NO_BIAS, f->id->n_distinct, (struct sums_rows){f->e, NULL, f->ld},
                     (struct sums_rows){w->p + f->base * w->ldp, NULL, w->ldp});
    }
}
