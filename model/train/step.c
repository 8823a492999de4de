/* One lane's step: layer 1, the levels in chunks of rows there and back, losses,
 * layer 1 back. */
#include "model/train/step.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/math/fmath.h"
#include "common/math/vec.h"
#include "model/layers/attention_train.h"
#include "model/train/balance.h"
#include "model/layers/gather.h"
#include "model/train/loss.h"
#include "model/train/step_ensemble.h"
#include "model/train/surgery.h"

struct model_work {
    const struct model *m;
    struct arena arena;
    struct ensemble_work *ensemble; /* NULL unless m owns an ensemble */
    struct layer1_work *layer1;
    struct attention_lane *attention; /* NULL: none */
    struct attention_scratch *attention_scratch;
    struct level_chunk *chunk;
    float *y, *dy;            /* [max_rows, N]; beside y16, the rows of a chunk */
    uint16_t *y16, *dy16;     /* [max_rows, N] or NULL: see make_y */
    uint64_t *keys;           /* [rows of a chunk] of dropout */
    float *logits;            /* [max_rows, K] */
    size_t max_rows;
    double *weight; /* [K] of dwa */
    double *factor; /* [K] of the step: what multiplies a task's gradient */
    struct bf16_weights *rounded; /* NULL: products in f32 */
    float **packed; /* f32: those of the chunk, or NULL */
    size_t n_packed;
    bool same_params;        /* the next step need not pack its weights */
    struct surgery *surgery; /* NULL: balance does without */
};

/* ---- a lane's memory ---- */

/* The chunk, and what balances in it. */
static enum status make_chunk(const struct model *m, struct model_work *w,
                              struct error *err)
{
    enum balance_kind kind = m->cfg.balance.kind;
    bool surgery = (kind == BALANCE_PCGRAD || kind == BALANCE_MGDA) && m->n_tasks > 1;
    size_t rows = surgery && w->max_rows > NET_CHUNK ? w->max_rows : NET_CHUNK;
    ARENA_ARRAY(&w->arena, w->weight, m->n_tasks);
    ARENA_ARRAY(&w->arena, w->factor, m->n_tasks);
    ARENA_ARRAY(&w->arena, w->keys, rows);
    ARENA_ARRAY(&w->arena, w->logits, w->max_rows * m->n_tasks);
    TRY(arena_status(&w->arena, "a lane's buffers", err));
    for (size_t k = 0; k < m->n_tasks; k++) w->weight[k] = 1;
    TRY(level_chunk_create(&m->net, true, rows, &w->chunk, err));
    if (m->bf16 != NULL) TRY(bf16_weights_create(&m->net, m->bf16, rows, &w->rounded, err));
    TRY(level_chunk_round(w->chunk, &m->net, w->rounded, err));
    if (!surgery) return ST_OK;
    TRY(surgery_create(&m->net, m->n_tasks, kind, rows, &w->surgery, err));
    w->chunk->surgery = w->surgery;
    return ST_OK;
}

struct weights {
    size_t at, ld, k, n;
};

/* Packed matrix i; odd ones are transposed. First layers are multiplied by their blocks, or by
 * layer 1. */
static struct weights weights_of(const struct net *net, size_t i)
{
    struct weights w;
    if (i / 2 < net->n_blocks) {
        const struct net_block *b = &net->blocks[i / 2];
        w = (struct weights){b->w, b->n, b->src != NET_X ? b->in : 0, b->n};
    } else {
        const struct net_layer *l = &net->layers[i / 2 - net->n_blocks];
        w = (struct weights){l->w, l->ldw, l->in, l->out};
        for (size_t u = 0; u < net->n_units; u++)
            if (l == &net->layers[net->units[u].first]) w.k = 0;
    }
    return i % 2 == 0 ? w : (struct weights){w.at, w.ld, w.n, w.k};
}

static size_t packed_floats(const struct net *net, size_t i)
{
    struct weights w = weights_of(net, i);
    return gemm_packed_floats(w.k, w.n);
}

/* Weights are packed once a step where several chunks read them. */
static enum status make_packed(const struct net *net, struct model_work *w, struct error *err)
{
    size_t floats = 0;
    if (w->rounded != NULL || w->max_rows <= w->chunk->max) return ST_OK;
    w->n_packed = 2 * (net->n_blocks + net->n_layers);
    for (size_t i = 0; i < w->n_packed; i++) floats += packed_floats(net, i);
    float *packed;
    w->chunk->packed = ARENA_ARRAY(&w->arena, w->packed, w->n_packed);
    ARENA_WITH(mem_hot, &w->arena, packed, floats);
    TRY(arena_status(&w->arena, "a lane's buffers", err));
    for (size_t i = 0, at = 0; i < w->n_packed; at += packed_floats(net, i++))
        w->packed[i] = packed_floats(net, i) > 0 ? packed + at : NULL;
    return ST_OK;
}

static bool y_has_norm(const struct net *net)
{
    for (size_t i = 0; i < net->n_layers; i++)
        if (net->layers[i].dst == NET_Y && net->layers[i].norm != NET_NONE) return true;
    return false;
}

/* Layer 1's output and its gradient, as bf16 where its products are. A norm reads floats: it
 * subtracts the mean, which would magnify the rounding. */
static enum status make_y(const struct model *m, struct model_work *w, struct error *err)
{
    size_t width = m->net.buffers[NET_Y].width, n = w->max_rows * width;
    if (m->layer1 != NULL && layer1_is_bf16(m->layer1)) ARENA_ARRAY(&w->arena, w->dy16, n);
    if (w->dy16 != NULL && !y_has_norm(&m->net)) {
        ARENA_ARRAY(&w->arena, w->y16, n);
        n = w->chunk->max * width;
    }
    w->chunk->act[NET_Y] = ARENA_WITH(mem_hot, &w->arena, w->y, n);
    w->chunk->grad[NET_Y] = ARENA_WITH(mem_hot, &w->arena, w->dy, n);
    return arena_status(&w->arena, "a lane's buffers", err);
}

enum status model_work_create(const struct model *m, const struct model_caps *caps,
                              struct model_work **out, struct error *err)
{
    *out = NULL;
    struct model_work *w = mem_zeroed(1, sizeof *w);
    if (w == NULL) return mem_error(err, "a lane's buffers", sizeof *w);
    w->m = m;
    w->max_rows = caps->max_rows;
    enum status st = make_chunk(m, w, err);
    if (st == ST_OK) st = make_y(m, w, err);
    if (st == ST_OK) st = make_packed(&m->net, w, err);
    if (st == ST_OK && m->layer1 != NULL)
        st = layer1_work_create(m->layer1, caps, &w->layer1, err);
    if (st == ST_OK) st = attention_lane_create(m, caps, caps->max_rows, &w->attention, err);
    if (st == ST_OK) st = attention_scratch_create(m, &w->attention_scratch, err);
    if (st == ST_OK && m->ensemble != NULL) st = ensemble_work_create(m->ensemble, caps, w, &w->ensemble, err);
    if (st != ST_OK) {
        model_work_destroy(w);
        return st;
    }
    *out = w;
    return ST_OK;
}

void model_work_destroy(struct model_work *w)
{
    if (w == NULL) return;
    ensemble_work_destroy(w->ensemble);
    layer1_work_destroy(w->layer1);
    attention_lane_destroy(w->attention);
    attention_scratch_destroy(w->attention_scratch);
    level_chunk_destroy(w->chunk);
    surgery_destroy(w->surgery);
    bf16_weights_destroy(w->rounded);
    arena_close(&w->arena);
    mem_free(w);
}

void model_work_weigh(struct model_work *w, const double *weight)
{
    memcpy(w->weight, weight, w->m->n_tasks * sizeof *weight);
    if (w->ensemble != NULL) ensemble_work_weigh(w->ensemble, weight);
}

void model_work_same_params(struct model_work *w)
{
    w->same_params = w->ensemble == NULL || ensemble_work_same_params(w->ensemble);
}

const float *model_work_logits(const struct model_work *w)
{
    return w->logits;
}

/* ---- a step ---- */

static void pack_weights(const struct model *m, const float *params, struct model_work *w)
{
    for (size_t i = 0; i < w->n_packed; i++) {
        struct weights b = weights_of(&m->net, i);
        if (w->packed[i] == NULL) continue;
        gemm_pack((struct gemm_operand){params + b.at, b.ld, i % 2 == 1}, b.k, b.n, 0, 1, w->packed[i]);
    }
    if (w->rounded != NULL) bf16_weights_update(w->rounded, params);
    if (w->dy16 == NULL) return;
    const struct net_block *x = &m->net.blocks[m->net.x_block];
    layer1_bf16_set(m->layer1, params + x->w, w->layer1);
}

static void input_forward(const struct model *m, const float *params,
                          const struct batch *b, const struct model_rows *rows,
                          struct model_work *w)
{
    if (m->net.x_block == NET_NONE) return;
    const struct net_block *x = &m->net.blocks[m->net.x_block];
    size_t ld = m->net.buffers[NET_Y].width;
    if (w->dy16 != NULL) {
        layer1_bf16_forward(m->layer1, params + x->w, params + x->b, b, rows, w->layer1,
                            w->y16, w->y);
    } else if (m->layer1 != NULL) {
        layer1_forward(m->layer1, params + x->w, x->n, params + x->b, b, rows, w->layer1,
                       w->y, ld);
    } else {
        for (size_t r = 0; r < b->n_rows; r++)
            memcpy(w->y + r * ld, params + x->b, ld * sizeof(float));
    }
}

static void zero_row_grad(const struct model *m, const struct batch *b,
                          float *const *row_grad)
{
    for (size_t t = 0; t < m->n_tables; t++)
        memset(row_grad[t], 0, b->tables[t].n * m->table_dim[t] * sizeof(float));
}

static void input_backward(const struct model *m, const float *params,
                           const struct batch *b, struct model_work *w, float *grad,
                           float *const *row_grad)
{
    if (m->net.x_block == NET_NONE) return;
    const struct net_block *x = &m->net.blocks[m->net.x_block];
    size_t ld = m->net.buffers[NET_Y].width;
    if (w->dy16 != NULL) {
        if (w->y16 == NULL) bf16_narrow(b->n_rows, ld, w->dy, ld, w->dy16, ld);
        layer1_bf16_backward(m->layer1, b, w->layer1, w->dy16, grad + x->w, grad + x->b,
                             row_grad);
    } else if (m->layer1 != NULL) {
        layer1_backward(m->layer1, params + x->w, x->n, b, w->layer1, w->dy, ld,
                        grad + x->w, grad + x->b, row_grad);
    } else {
        for (size_t r = 0; r < b->n_rows; r++) vec_add(ld, w->dy + r * ld, grad + x->b);
    }
}

static struct loss_rows task_rows(const struct model *m, const struct batch *b,
                                  size_t first, const struct level_chunk *c, size_t k)
{
    const struct net_head *h = &m->net.heads[k];
    size_t at = first * m->n_tasks + k;
    return (struct loss_rows){.n = c->n,
                              .z = c->act[h->buf] + h->col,
                              .ldz = m->net.buffers[h->buf].width,
                              .label = b->labels + at,
                              .weight = b->weights + at,
                              .duration = b->durations ? b->durations + at : NULL,
                              .ld = m->n_tasks};
}

static float *task_grad(const struct model *m, const struct level_chunk *c, size_t k)
{
    return c->grad[m->net.heads[k].buf] + m->net.heads[k].col;
}

/* A step of aitm is not more likely than the one before. */
static void chunk_constraints(const struct model *m, const struct batch *b, size_t first,
                              const double *scale, const double *factor,
                              struct level_chunk *c, double *loss)
{
    const struct sizes_cfg *steps = &m->cfg.steps;
    if (m->cfg.type != MODEL_AITM || !(m->cfg.aitm_constraint > 0)) return;
    for (size_t i = 1; i < steps->n; i++) {
        size_t k = steps->v[i], before = steps->v[i - 1];
        struct loss_rows rows = task_rows(m, b, first, c, k),
                         above = task_rows(m, b, first, c, before);
        loss_constraint(m->cfg.aitm_constraint, &rows, above.z, above.ldz, scale[k],
                        factor[k], &loss[k], task_grad(m, c, k),
                        task_grad(m, c, before));
    }
}

void step_losses(const struct model *m, const struct batch *b, size_t first,
                 const double *scale, const double *factor, struct level_chunk *c,
                 double *loss)
{
    for (size_t k = 0; k < m->n_tasks; k++) {
        const struct model_task *t = &m->tasks[k];
        struct loss_rows rows = task_rows(m, b, first, c, k);
        loss_forward_backward(t->loss, t->huber_delta, &rows, scale[k], factor[k],
                              &loss[k], task_grad(m, c, k));
    }
    chunk_constraints(m, b, first, scale, factor, c, loss);
}

/* One chunk, there and back: its rows of x, the levels, of which the last is the towers,
 * direct inputs, losses. */
static void chunk_step(const struct model *m, const float *params, const struct batch *b,
                       const struct model_rows *rows, size_t first, const double *scale,
                       struct model_work *w, float *grad, float *const *row_grad,
                       double *loss)
{
    const struct net *net = &m->net;
    if (net->dropout) {
        dropout_keys(m->seed, b->step, w->chunk->n, b->row + first, w->keys);
        w->chunk->keys = w->keys;
    }
    if (net->x_buf[0] != NET_NONE) gather_x_forward(m, b, rows, first, w->chunk);
    for (size_t i = 0; i < net->n_levels; i++)
        level_forward(net, &net->levels[i], params, PRODUCT_BLAS, w->chunk);
    gather_direct_forward(m, m->direct, m->n_direct, params, b, rows, first, w->chunk);
    step_losses(m, b, first, scale, w->factor, w->chunk, loss);
    for (size_t k = 0; k < m->n_tasks; k++) {
        struct loss_rows z = task_rows(m, b, first, w->chunk, k);
        for (size_t r = 0; r < z.n; r++) w->logits[(first + r) * m->n_tasks + k] = z.z[r * z.ldz];
    }
    gather_direct_backward(m, b, first, w->chunk, grad, row_grad);
    for (size_t i = net->n_levels; i-- > 0;)
        level_backward(net, &net->levels[i], params, w->chunk, grad);
    if (net->x_buf[0] != NET_NONE) gather_x_backward(m, b, first, w->chunk, row_grad);
}

/* All gradients but those that layer1 overwrites. */
static void zero_grad(const struct model *m, float *grad)
{
    size_t first = 0, end = 0; /* what is left alone */
    if (m->layer1 != NULL) {
        const struct net_block *x = &m->net.blocks[m->net.x_block];
        first = x->w;
        end = x->b + x->n;
    }
    memset(grad, 0, first * sizeof *grad);
    memset(grad + end, 0, (m->net.n_params - end) * sizeof *grad);
}

/* What multiplies the gradient of each task's loss in this step. */
static void step_factors(const struct model *m, const float *params, struct model_work *w)
{
    for (size_t k = 0; k < m->n_tasks; k++) {
        w->factor[k] = m->tasks[k].weight * w->weight[k];
        if (m->net.log_variance == NET_NONE) continue;
        double s = (double)params[m->net.log_variance + k];
        w->factor[k] *= balance_uncertainty(m->tasks[k].loss) * fmath_exp(-s);
    }
}

/* Of a task's log variance s: a label costs c exp(-s) loss + s / 2. */
static void log_variance_backward(const struct model *m, const struct batch *b,
                                  const double *scale, const struct model_work *w,
                                  const double *loss, float *grad)
{
    for (size_t k = 0; k < m->n_tasks && m->net.log_variance != NET_NONE; k++) {
        double labels = 0;
        for (size_t r = 0; r < b->n_rows; r++) {
            size_t at = r * m->n_tasks + k;
            if (!isnan(b->labels[at])) labels += (double)b->weights[at] * scale[k];
        }
        grad[m->net.log_variance + k] =
            (float)(0.5 * m->tasks[k].weight * labels - w->factor[k] * loss[k]);
    }
}

static bool all_moderate(const struct model *m, const struct batch *b, const float *grad,
                       float *const *row_grad, const double *loss)
{
    for (size_t k = 0; k < m->n_tasks; k++)
        if (!isfinite(loss[k])) return false;
    for (size_t t = 0; t < m->n_tables; t++)
        if (!vec_is_moderate(b->tables[t].n * m->table_dim[t], row_grad[t])) return false;
    return vec_is_moderate(m->net.n_params, grad);
}

/* Forward and backward from rows of x on. */
static void lane_step(const struct model *m, const float *params, const struct batch *b,
                      const struct model_rows *rows, const double *scale,
                      struct model_work *w, float *grad, float *const *row_grad,
                      double *loss)
{
    size_t ld = m->net.buffers[NET_Y].width;
    input_forward(m, params, b, rows, w);
    for (size_t first = 0; first < b->n_rows; first += w->chunk->max) {
        size_t left = b->n_rows - first;
        w->chunk->n = left < w->chunk->max ? left : w->chunk->max;
        if (w->y16 != NULL) {
            w->chunk->act16[NET_Y] = w->y16 + first * ld;
            w->chunk->grad16[NET_Y] = w->dy16 + first * ld;
        } else {
            w->chunk->act[NET_Y] = w->y + first * ld;
            w->chunk->grad[NET_Y] = w->dy + first * ld;
        }
        chunk_step(m, params, b, rows, first, scale, w, grad, row_grad, loss);
    }
    input_backward(m, params, b, w, grad, row_grad);
}

/* The same where lists are pooled by attention: before it and after it. */
static void attention_step(const struct model *m, const float *params,
                           const struct batch *b, const struct model_rows *rows,
                           const double *scale, struct model_work *w, float *grad,
                           float *const *row_grad, double *loss)
{
    const struct attention_view *v = attention_lane_begin(m, params, b, rows, row_grad, w->attention);
    attention_forward(w->attention, 0, b->n_rows, w->attention_scratch);
    lane_step(m, params, &v->batch, &v->rows, scale, w, grad, v->row_grad, loss);
    attention_backward(w->attention, 0, b->n_rows, w->attention_scratch);
    struct attention_partials p = attention_partials(w->attention);
    layers_sum_rows((b->n_rows + ATTENTION_BLOCK - 1) / ATTENTION_BLOCK, p.n, p.v, p.n, grad + p.at);
    for (size_t t = 0; t < m->n_tables; t++)
        attention_row_gradients(w->attention, t, (struct range){0, SIZE_MAX});
}

bool step_one_model(const struct model *m, const float *params, const struct batch *b,
                    const struct model_rows *rows, const double *scale, struct model_work *w,
                    float *grad, float *const *row_grad, double *loss)
{
    assert(b->n_rows <= w->max_rows);
    assert((!m->net.dropout && w->surgery == NULL) || b->row != NULL);
    memset(loss, 0, m->n_tasks * sizeof *loss);
    zero_row_grad(m, b, row_grad);
    if (!w->same_params) pack_weights(m, params, w);
    w->same_params = false;
    if (b->n_rows == 0) {
        memset(grad, 0, m->net.n_params * sizeof *grad);
        return true;
    }
    zero_grad(m, grad);
    step_factors(m, params, w);
    if (w->surgery != NULL)
        surgery_begin(w->surgery, &(struct surgery_turn){m->seed, b->step, b->row[0]});
    if (w->attention != NULL)
        attention_step(m, params, b, rows, scale, w, grad, row_grad, loss);
    else
        lane_step(m, params, b, rows, scale, w, grad, row_grad, loss);
    log_variance_backward(m, b, scale, w, loss, grad);
    return all_moderate(m, b, grad, row_grad, loss);
}

bool model_step(const struct model *m, const float *params, const struct batch *b,
                const struct model_rows *rows, const double *scale, struct model_work *w,
                float *grad, float *const *row_grad, double *loss)
{
    if (m->ensemble != NULL)
        return ensemble_step(m->ensemble, params, b, rows, scale, w->ensemble, grad, row_grad, loss);
    return step_one_model(m, params, b, rows, scale, w, grad, row_grad, loss);
}
