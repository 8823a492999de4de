#include "model/layer1/layer1.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/layer1/layer1_impl.h"
#include "model/layers/layers.h"

enum { AHEAD = 12 }; /* rows between a prefetch and its use */

/* ---- making ---- */

static bool in_project(const struct layer1 *l, size_t input)
{
    const struct model_input *in = &l->inputs[input];
    return in->kind == INPUT_ID && in->project && l->table_dim[in->table] <= MAX_PROJECT_DIM;
}

static bool in_run(const struct layer1 *l, size_t input)
{
    return l->inputs[input].kind != INPUT_ONE_HOT && !in_project(l, input);
}

static void lay_out(struct layer1 *l)
{
    for (size_t i = 0; i < l->n_inputs; i++) {
        l->offset[i] = l->n_in;
        l->n_in += l->inputs[i].width;
        if (in_project(l, i)) l->project[l->n_project++] = i;
        if (!in_run(l, i)) continue;
        if (i == 0 || !in_run(l, i - 1))
            l->runs[l->n_runs++] =
                (struct layer1_run){.first = i, .offset = l->offset[i], .before = l->x_width};
        struct layer1_run *run = &l->runs[l->n_runs - 1];
        run->end = i + 1;
        run->has_ids |= l->inputs[i].kind == INPUT_ID;
        run->width += l->inputs[i].width;
        l->x_width += l->inputs[i].width;
    }
}

enum status layer1_create(const struct model_input *inputs, size_t n_inputs, const size_t *table_dim,
                          size_t n_tables, size_t n_out, struct layer1 **out, struct error *err)
{
    struct layer1 *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "layer 1", sizeof *l);
    l->n_inputs = n_inputs;
    l->n_tables = n_tables;
    l->n_out = n_out;
    l->kernels = layer1_kernels_pick();
    ARENA_ARRAY(&l->arena, l->inputs, n_inputs);
    ARENA_ARRAY(&l->arena, l->offset, n_inputs);
    ARENA_ARRAY(&l->arena, l->table_dim, n_tables);
    ARENA_ARRAY(&l->arena, l->runs, n_inputs);
    ARENA_ARRAY(&l->arena, l->project, n_inputs);
    if (arena_status(&l->arena, "layer 1", err) != ST_OK) {
        layer1_destroy(l);
        return ST_NOMEM;
    }
    if (n_inputs) memcpy(l->inputs, inputs, n_inputs * sizeof *inputs);
    if (n_tables) memcpy(l->table_dim, table_dim, n_tables * sizeof *table_dim);
    lay_out(l);
    *out = l;
    return ST_OK;
}

void layer1_destroy(struct layer1 *l)
{
    if (l) arena_close(&l->arena);
    mem_free(l);
}

void layer1_use_bf16(struct layer1 *l, const struct bf16_kernels *kernels)
{
    l->bf16 = kernels;
}

bool layer1_is_bf16(const struct layer1 *l)
{
    return l->bf16 != NULL;
}

static size_t padded_dim(const struct layer1 *l, size_t input)
{
    size_t dim = l->table_dim[l->inputs[input].table];
    return (dim + DIM_MULTIPLE - 1) / DIM_MULTIPLE * DIM_MULTIPLE;
}

enum status layer1_work_create(const struct layer1 *l, const struct model_caps *caps,
                               struct layer1_work **out, struct error *err)
{
    struct layer1_work *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, "layer 1", sizeof *w);
    size_t B = caps->max_rows, n_rows = 0, n_packed = 0;
    for (size_t i = 0; i < l->n_project; i++) {
        size_t cap = caps->max_distinct[l->inputs[l->project[i]].place];
        n_rows += cap;
        n_packed += cap * padded_dim(l, l->project[i]);
    }
    w->max_rows = B;
    ARENA_WITH(mem_array, &w->arena, w->x, B * l->x_width);
    ARENA_WITH(mem_array, &w->arena, w->dx, B * l->x_width);
    ARENA_WITH(mem_array, &w->arena, w->scale, B * l->n_inputs);
    ARENA_ARRAY(&w->arena, w->e, n_packed);
    ARENA_ARRAY(&w->arena, w->de, n_packed);
    ARENA_WITH(mem_array, &w->arena, w->p, n_rows * KERNEL_COLS);
    ARENA_WITH(mem_array, &w->arena, w->block, B * KERNEL_COLS);
    ARENA_WITH(mem_array, &w->arena, w->index, B * l->n_project);
    ARENA_ARRAY(&w->arena, w->features, l->n_project);
    if (l->bf16) w->bf16 = layer1_bf16_create(l, caps, &w->arena);
    if (arena_status(&w->arena, "layer 1", err) != ST_OK) {
        layer1_work_destroy(w);
        return ST_NOMEM;
    }
    *out = w;
    return ST_OK;
}

void layer1_work_destroy(struct layer1_work *w)
{
    if (w) arena_close(&w->arena);
    mem_free(w);
}

const float *layer1_scale(const struct layer1 *l, const struct batch *b, size_t input,
                          struct layer1_work *w)
{
    const struct model_input *in = &l->inputs[input];
    const uint32_t *off = b->ids[in->place].off;
    if (!off || in->pool == POOL_SUM || b->ids[in->place].factor) return NULL;
    float *scale = w->scale + input * w->max_rows;
    for (size_t s = 0; s < b->n_rows; s++) {
        float n = (float)(off[s + 1] - off[s]);
        scale[s] = n == 0 ? 0 : in->pool == POOL_MEAN ? 1 / n : 1 / __builtin_sqrtf(n);
    }
    return scale;
}

/* ---- gather form: x, one product per run ---- */

/* x[s, 0..dim) = pooled rows of an id feature. */
static void gather_id(const struct layer1 *l, const struct batch *b, const struct model_rows *rows,
                      size_t input, struct layer1_work *w, float *x, size_t ldx)
{
    const struct model_input *in = &l->inputs[input];
    const struct batch_id *id = &b->ids[in->place];
    size_t dim = l->table_dim[in->table];
    if (!id->off) {
        for (size_t s = 0; s < b->n_rows; s++) {
            if (s + AHEAD < b->n_rows) PREFETCH(layer1_row(l, b, rows, in, id->idx[s + AHEAD]));
            PREFETCH(x + (s + AHEAD) * ldx);
            layer1_copy_row(dim, layer1_row(l, b, rows, in, id->idx[s]), x + s * ldx);
        }
        return;
    }
    const float *scale = layer1_scale(l, b, input, w);
    for (size_t s = 0; s < b->n_rows; s++) {
        float *to = x + s * ldx;
        memset(to, 0, dim * sizeof *to);
        for (uint32_t o = id->off[s]; o < id->off[s + 1]; o++) {
            const float *row = layer1_row(l, b, rows, in, id->idx[o]);
            if (id->factor)
                vec_axpy(dim, id->factor[o], row, to);
            else
                vec_add(dim, row, to);
        }
        if (scale) vec_scale(dim, scale[s], to);
    }
}

static float *x_of(const struct layer1_run *run, const struct layer1_work *w)
{
    return w->x + run->before * w->max_rows;
}

const float *layer1_fill_x(const struct layer1 *l, const struct layer1_run *run, const struct batch *b,
                           const struct model_rows *rows, struct layer1_work *w)
{
    for (size_t i = run->first; i < run->end; i++) {
        const struct model_input *in = &l->inputs[i];
        float *x = x_of(run, w) + (l->offset[i] - run->offset);
        if (in->kind == INPUT_ID) {
            gather_id(l, b, rows, i, w, x, run->width);
            continue;
        }
        for (size_t s = 0; s < b->n_rows; s++)
            memcpy(x + s * run->width, b->dense + s * b->n_dense + in->place, in->width * sizeof *x);
    }
    return x_of(run, w);
}

void layer1_one_hot_forward(const struct layer1 *l, size_t n, const float *W, size_t ldw,
                            const struct batch *b, float *y, size_t ldy)
{
    for (size_t i = 0; i < l->n_inputs; i++) {
        const struct model_input *in = &l->inputs[i];
        if (in->kind != INPUT_ONE_HOT) continue;
        const uint32_t *level = b->one_hot[in->place];
        for (size_t s = 0; s < b->n_rows; s++)
            if (level[s] != ONE_HOT_NONE)
                vec_add(n, W + (l->offset[i] + level[s]) * ldw, y + s * ldy);
    }
}

void layer1_forward(const struct layer1 *l, const float *W, size_t ldw, const float *bias,
                    const struct batch *b, const struct model_rows *rows, struct layer1_work *w,
                    float *y, size_t ldy)
{
    /* The first term is added to the bias, later ones to y. */
    struct gemm g = {.m = b->n_rows, .n = l->n_out, .c = y, .ldc = ldy, .start = bias};
    for (size_t i = 0; i < l->n_runs; i++) {
        const struct layer1_run *run = &l->runs[i];
        g.k = run->width;
        g.a = (struct gemm_operand){layer1_fill_x(l, run, b, rows, w), run->width, false};
        g.b = (struct gemm_operand){W + run->offset * ldw, ldw, false};
        gemm_run(&g);
        g.start = y;
        g.ld_start = ldy;
    }
    if (l->n_project)
        layer1_project_forward(l, W, ldw, b, rows, w, (struct kernel_sums){g.start, g.ld_start, y, ldy});
    else
        gemm_begin(&g);
    layer1_one_hot_forward(l, l->n_out, W, ldw, b, y, ldy);
}

/* ---- backward ---- */

/* vec_axpy without a call, which costs more than a short row. */
ALWAYS_INLINE void add_row(size_t n, float a, const float *x, float *y)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    size_t i = 0;
    for (; i + 8 <= n; i += 8) *(v8 *)(y + i) += a * *(const v8 *)(x + i);
    if (i < n) vec_axpy(n - i, a, x + i, y + i);
}

/* Rows' gradients of a run, occurrences in (row, feature, position) order. */
VECTOR_CLONES
void layer1_scatter(const struct layer1 *l, const struct layer1_run *run, const struct batch *b,
                    const struct layer1_work *w, float *const *row_grad)
{
    for (size_t s = 0; s < b->n_rows; s++)
        for (size_t i = run->first; i < run->end; i++) {
            const struct model_input *in = &l->inputs[i];
            if (in->kind != INPUT_ID) continue;
            const struct batch_id *id = &b->ids[in->place];
            size_t dim = l->table_dim[in->table];
            const float *dx = w->dx + s * run->width + (l->offset[i] - run->offset);
            size_t first = id->off ? id->off[s] : s, end = id->off ? id->off[s + 1] : s + 1;
            bool scaled = id->off && in->pool != POOL_SUM && !id->factor;
            float factor = scaled ? w->scale[i * w->max_rows + s] : 1;
            if (end + AHEAD < id->n) PREFETCH(row_grad[in->table] + (size_t)id->row[id->idx[end + AHEAD]] * dim);
            for (size_t o = first; o < end; o++)
                add_row(dim, id->factor ? id->factor[o] : factor, dx, row_grad[in->table] + (size_t)id->row[id->idx[o]] * dim);
        }
}

static void run_backward(const struct layer1 *l, const struct layer1_run *run, const float *W, size_t ldw,
                         const struct batch *b, struct layer1_work *w,
                         const float *dy, size_t ldy, float *dW, float *const *row_grad)
{
    const struct gemm dw = {.m = run->width, .n = l->n_out, .k = b->n_rows,
                            .a = {x_of(run, w), run->width, true}, .b = {dy, ldy, false},
                            .c = dW + run->offset * ldw, .ldc = ldw};
    const struct gemm dx = {.m = b->n_rows, .n = run->width, .k = l->n_out,
                            .a = {dy, ldy, false}, .b = {W + run->offset * ldw, ldw, true},
                            .c = w->dx, .ldc = run->width};
    gemm_run(&dw);
    if (!run->has_ids) return;
    gemm_run(&dx);
    layer1_scatter(l, run, b, w, row_grad);
}

void layer1_one_hot_backward(const struct layer1 *l, size_t n, const struct batch *b,
                             const float *dy, size_t ldy, float *dW, size_t ldw)
{
    for (size_t i = 0; i < l->n_inputs; i++) {
        const struct model_input *in = &l->inputs[i];
        if (in->kind != INPUT_ONE_HOT) continue;
        float *slice = dW + l->offset[i] * ldw;
        for (size_t r = 0; r < in->width; r++) memset(slice + r * ldw, 0, n * sizeof *slice);
        const uint32_t *level = b->one_hot[in->place];
        for (size_t s = 0; s < b->n_rows; s++)
            if (level[s] != ONE_HOT_NONE) vec_add(n, dy + s * ldy, slice + level[s] * ldw);
    }
}

void layer1_backward(const struct layer1 *l, const float *W, size_t ldw, const struct batch *b,
                     struct layer1_work *w, const float *dy, size_t ldy,
                     float *dW, float *dbias, float *const *row_grad)
{
    memset(dbias, 0, l->n_out * sizeof *dbias);
    if (!l->n_project) layers_sum_rows(b->n_rows, l->n_out, dy, ldy, dbias);
    for (size_t i = 0; i < l->n_runs; i++)
        run_backward(l, &l->runs[i], W, ldw, b, w, dy, ldy, dW, row_grad);
    if (l->n_project) layer1_project_backward(l, W, ldw, b, w, dy, ldy, dW, dbias, row_grad);
    layer1_one_hot_backward(l, l->n_out, b, dy, ldy, dW, ldw);
}

/* Work per batch row, in multiply-adds of a large product. Gather: three products
 * over dim x n_out. Project: the same per distinct row, through smaller kernels
 * (1.4 times the cost), plus reading and adding n_out floats per occurrence, forward
 * and backward (3 each). Measured with tests/bench/bench_layer1; only counts enter,
 * so the choice is the same everywhere. */
bool layer1_prefers_project(double distinct_share, double mean_per_row, size_t dim, size_t n_out)
{
    if (dim > MAX_PROJECT_DIM) return false;
    double product = 3.0 * (double)dim * (double)n_out;
    double padded = (double)((dim + DIM_MULTIPLE - 1) / DIM_MULTIPLE * DIM_MULTIPLE);
    double project =
        1.4 * distinct_share * 3.0 * padded * (double)n_out + 6.0 * mean_per_row * (double)n_out;
    return project < product;
}
