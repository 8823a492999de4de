#include "model/level.h"

#include <string.h>

#include "model/layers/norm.h"
#include "model/ops/op.h"

#include "common/math/activation.h"
#include "common/math/activation_scalar.h"
#include "common/math/vec.h"
#include "model/train/surgery.h"

enum { MIX_ROWS = 8 }; /* rows whose experts and branches stay in the first-level cache */

/* ---- blocks and layers ---- */

/* The layer's columns through its activation, and back. */
static void activate(const struct net *net, const struct net_layer *l, struct level_chunk *c)
{
    size_t ld = net->buffers[l->dst].width;
    float *y = c->act[l->dst] + l->dst_col;
    float *pre = l->keep != KEEP_NOTHING ? c->pre[l->dst] + l->dst_col : NULL;
    layers_activate(l->act, c->n, l->out, y, l->keep == KEEP_INPUT ? pre : NULL, ld);
    for (size_t i = 0; i < c->n && l->keep == KEEP_OUTPUT; i++)
        memcpy(pre + i * ld, y + i * ld, l->out * sizeof *y);
}

static void activate_backward(const struct net *net, const struct net_layer *l, struct level_chunk *c)
{
    const float *y = c->act[l->dst] + l->dst_col;
    const float *pre = l->keep != KEEP_NOTHING ? c->pre[l->dst] + l->dst_col : NULL;
    layers_activate_backward(l->act, c->n, l->out, l->keep == KEEP_OUTPUT ? pre : y, pre,
                             c->grad[l->dst] + l->dst_col, net->buffers[l->dst].width);
}

static bool drops(const struct net_layer *l, const struct level_chunk *c)
{
    return l->dropout.below != 0 && c->keys != NULL;
}

/* Of the layer's activations, or of their gradients: the same factors. */
static void layer_dropout(const struct net *net, const struct net_layer *l,
                          const struct level_chunk *c, float *const *base)
{
    if (!drops(l, c)) return;
    dropout_apply(&l->dropout, c->n, l->out, c->keys, base[l->dst] + l->dst_col,
                  net->buffers[l->dst].width);
}

static void layer_norm(const struct net *net, const struct net_layer *l,
                       const float *params, struct level_chunk *c)
{
    if (l->norm == NET_NONE) return;
    norm_forward(c->n, l->out, params + l->gain, params + l->bias,
                 c->act[l->dst] + l->dst_col, net->buffers[l->dst].width,
                 c->norm[l->norm]);
}

static void layer_norm_backward(const struct net *net, const struct net_layer *l,
                                const float *params, struct level_chunk *c)
{
    if (l->norm == NET_NONE) return;
    norm_backward(c->n, l->out, params + l->gain, c->norm[l->norm],
                  c->grad[l->dst] + l->dst_col, net->buffers[l->dst].width);
}

/* The first layer of unit number i of a block. */
static const struct net_layer *first_layer(const struct net *net,
                                           const struct net_block *b, size_t i)
{
    return &net->layers[net->units[b->first_unit + i].first];
}

/* A relu is computed by the products next to it: forward by that of its own layer, unless a
 * norm stands between; backward by that of the unit's next layer, or by the output's reader. */
static bool is_relu(const struct net_layer *l)
{
    return !l->linear && l->act == ACT_RELU;
}

/* What follows a layer's product. */
static void after_product(const struct net *net, const struct net_layer *l, bool activated,
                          const float *params, struct level_chunk *c)
{
    layer_norm(net, l, params, c);
    if (l->linear) return;
    if (!activated && is_relu(l) && drops(l, c)) {
        dropout_apply_with_relu(&l->dropout, c->n, l->out, c->keys, c->act[l->dst] + l->dst_col,
                                net->buffers[l->dst].width);
        return;
    }
    if (!activated) activate(net, l, c);
    layer_dropout(net, l, c, c->act);
}

/* last: l is the last layer of its unit. */
static void after_product_backward(const struct net *net, const struct net_layer *l, bool last,
                                   const float *params, struct level_chunk *c)
{
    if (is_relu(l)) {
        if (!l->reader_derives && (last || drops(l, c)))
            layers_relu_backward(dropout_scale(&l->dropout, c->keys), c->n, l->out, c->act[l->dst] + l->dst_col,
                                 c->grad[l->dst] + l->dst_col, net->buffers[l->dst].width);
    } else if (!l->linear) {
        layer_dropout(net, l, c, c->grad);
        activate_backward(net, l, c);
    }
    layer_norm_backward(net, l, params, c);
}

/* The layer's columns of act16 or grad16; NULL: they are floats. */
static uint16_t *narrow(const struct net *net, const struct net_layer *l,
                        const struct level_chunk *c, uint16_t *const *base)
{
    bool has = base[l->dst] != NULL && weights_narrow_output(c->weights, (size_t)(l - net->layers));
    return has ? base[l->dst] + l->dst_col : NULL;
}

/* The block that reads x, where layer 1 writes bf16: units that need floats get a copy. */
static void narrow_y_forward(const struct net *net, const struct net_block *b,
                             const float *params, struct level_chunk *c)
{
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_layer *l = first_layer(net, b, i);
        uint16_t *y = c->act16[NET_Y] + l->dst_col;
        if (narrow(net, l, c, c->act16) != NULL) {
            bf16_relu(c->n, l->out, y, b->n);
            continue;
        }
        bf16_widen(c->n, l->out, y, b->n, c->act[NET_Y] + l->dst_col, b->n);
        after_product(net, l, false, params, c);
    }
}

static void narrow_y_backward(const struct net *net, const struct net_block *b,
                              const float *params, struct level_chunk *c)
{
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_layer *l = first_layer(net, b, i);
        bool last = net->units[b->first_unit + i].n_layers == 1;
        if (narrow(net, l, c, c->grad16) != NULL) continue;
        after_product_backward(net, l, last, params, c);
        bf16_narrow(c->n, l->out, c->grad[NET_Y] + l->dst_col, b->n,
                    c->grad16[NET_Y] + l->dst_col, b->n);
    }
}

static bool block_fuses_forward(const struct net *net, const struct net_block *b)
{
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_layer *l = first_layer(net, b, i);
        if (!is_relu(l) || l->norm != NET_NONE) return false;
    }
    return b->src != NET_X;
}

static struct layers_dense block_dense(const struct net *net, const struct net_block *b,
                                       const float *params, const struct level_chunk *c)
{
    return (struct layers_dense){
        .rows = c->n, .w = weights_of_block(c->weights, net, (size_t)(b - net->blocks)),
        .x = c->act[b->src] + b->src_col, .ldx = net->buffers[b->src].width,
        .params = params, .b = params + b->b,
        .y16 = c->act16[b->dst]};
}

static void block_forward(const struct net *net, const struct net_block *b,
                          const float *params, enum product kind, struct level_chunk *c)
{
    if (b->src == NET_X && c->act16[NET_Y] != NULL) {
        narrow_y_forward(net, b, params, c);
        return;
    }
    bool fused = block_fuses_forward(net, b);
    if (b->src != NET_X) {
        struct layers_dense d = block_dense(net, b, params, c);
        layers_dense_forward(&d, kind, fused, c->act[b->dst], net->buffers[b->dst].width);
    }
    for (size_t i = 0; i < b->n_units; i++) after_product(net, first_layer(net, b, i), fused, params, c);
}

static void block_backward(const struct net *net, const struct net_block *b,
                           const float *params, struct level_chunk *c)
{
    if (b->src == NET_X && c->act16[NET_Y] != NULL) {
        narrow_y_backward(net, b, params, c);
        return;
    }
    for (size_t i = 0; i < b->n_units; i++)
        after_product_backward(net, first_layer(net, b, i), net->units[b->first_unit + i].n_layers == 1, params, c);
    if (b->src == NET_X || b->learns.end == 0) return;
    if (c->surgery != NULL && b->meeting) {
        surgery_towers(net, b, params, c);
        return;
    }
    struct layers_dense d = block_dense(net, b, params, c);
    d.w = weights_of_block_backward(c->weights, net, (size_t)(b - net->blocks));
    struct layers_grads g = {.dy = c->grad[b->dst], .ldy = net->buffers[b->dst].width,
                             .dx = c->grad[b->src] + b->src_col + b->learns.first, .lddx = d.ldx,
                             .add = b->add, .dy16 = c->grad16[b->dst]};
    layers_dense_backward(&d, &g);
}

static struct layers_dense layer_dense(const struct net *net, const struct net_layer *l,
                                       const float *params, const struct level_chunk *c)
{
    return (struct layers_dense){
        .rows = c->n, .w = weights_of_layer(c->weights, net, (size_t)(l - net->layers)),
        .x = c->act[l->src] + l->src_col, .ldx = net->buffers[l->src].width,
        .params = params, .b = params + l->b,
        .x16 = narrow(net, l - 1, c, c->act16), .y16 = narrow(net, l, c, c->act16)};
}

static void layer_forward(const struct net *net, const struct net_layer *l,
                          const float *params, enum product kind, struct level_chunk *c)
{
    bool fused = is_relu(l) && l->norm == NET_NONE;
    struct layers_dense d = layer_dense(net, l, params, c);
    layers_dense_forward(&d, kind, fused, c->act[l->dst] + l->dst_col,
                         net->buffers[l->dst].width);
    after_product(net, l, fused, params, c);
}

/* l is not the first layer of its unit; last: it is the last one. */
static void layer_backward(const struct net *net, const struct net_layer *l, bool last,
                           const float *params, struct level_chunk *c)
{
    after_product_backward(net, l, last, params, c);
    struct layers_dense d = layer_dense(net, l, params, c);
    struct layers_grads g = {.dy = c->grad[l->dst] + l->dst_col,
                             .ldy = net->buffers[l->dst].width,
                             .dx = c->grad[l->src] + l->src_col, .lddx = d.ldx,
                             .relu = is_relu(l - 1),
                             .dy16 = narrow(net, l, c, c->grad16),
                             .dx16 = narrow(net, l - 1, c, c->grad16)};
    layers_dense_backward(&d, &g);
}

/* ---- mixtures ---- */

static struct mix_rows rows_of(const struct net *net, float *const *base, size_t buf,
                               size_t col, size_t row)
{
    size_t ld = net->buffers[buf].width;
    return (struct mix_rows){base[buf] + row * ld + col, ld};
}

static void mix_rows_forward(const struct net *net, const struct net_mix *m, size_t row, size_t n,
                             struct level_chunk *c)
{
    struct mix_rows g = rows_of(net, c->act, m->gate_buf, m->gate_col, row);
    for (size_t i = 0; i < m->n; i++) {
        const struct net_expert *e = &net->experts[m->expert[i]];
        c->rows[i] = rows_of(net, c->act, e->buf, e->col, row);
    }
    mix_forward(n, m->n, net_round(m->width, NET_PAD), g, c->rows, rows_of(net, c->act, m->dst, 0, row));
}

/* w = softmax(gate); branch = sum of w_i * expert_i. The gate's output becomes w. */
static void mixes_forward(const struct net *net, const struct net_level *level,
                          struct level_chunk *c)
{
    for (size_t j = 0; j < level->n_mixes; j++) {
        const struct net_mix *m = &net->mixes[level->first_mix + j];
        const struct mix_rows g = rows_of(net, c->act, m->gate_buf, m->gate_col, 0);
        if (c->is_scoring)
            scoring_softmax_rows(c->n, m->n, g.p, g.ld);
        else
            vec_softmax_rows(c->n, m->n, g.p, g.ld);
    }
    for (size_t row = 0; row < c->n; row += MIX_ROWS) {
        size_t n = c->n - row < MIX_ROWS ? c->n - row : MIX_ROWS;
        for (size_t j = 0; j < level->n_mixes; j++)
            mix_rows_forward(net, &net->mixes[level->first_mix + j], row, n, c);
    }
}

/* Fills uses[e->n_seen]. */
static struct mix_expert expert_of(const struct net *net, const struct net_expert *e,
                                   const struct level_chunk *c, struct mix_use *uses)
{
    const size_t width = net_round(e->width, NET_PAD);
    for (size_t i = 0; i < e->n_seen; i++) {
        const struct net_mix *m = &net->mixes[e->seen[i].mix];
        const size_t col = m->gate_col + e->seen[i].pos;
        const bool is_weighed = e->meeting && c->surgery != NULL && m->task != NET_NONE;
        assert(net->buffers[m->dst].width == width);
        uses[i] = (struct mix_use){.g = c->act[m->gate_buf] + col,
                                   .q = c->grad[m->gate_buf] + col,
                                   .ld = net->buffers[m->gate_buf].width,
                                   .d = c->grad[m->dst],
                                   .factor = is_weighed ? (float)c->surgery->coef[m->task] : 1};
    }
    return (struct mix_expert){.f = c->act[e->buf] + e->col,
                               .df = c->grad[e->buf] + e->col,
                               .ld = net->buffers[e->buf].width,
                               .width = width,
                               .uses = uses,
                               .n_uses = e->n_seen,
                               .add = e->add,
                               .relu_scale = e->relu != NULL ? dropout_scale(&e->relu->dropout, c->keys) : 0};
}

static void mixes_backward(const struct net *net, const struct net_level *level,
                           struct level_chunk *c)
{
    if (c->surgery != NULL && level->meeting) surgery_mixes(net, level, c);
    for (size_t i = 0, used = 0; i < level->n_experts; used += c->experts[i++].n_uses)
        c->experts[i] = expert_of(net, &net->experts[level->first_expert + i], c, c->uses + used);
    for (size_t row = 0; level->n_mixes > 0 && row < c->n; row += MIX_ROWS) {
        size_t n = c->n - row < MIX_ROWS ? c->n - row : MIX_ROWS;
        mix_backward((struct range){row, row + n}, level->n_experts, c->experts);
        for (size_t j = 0; j < level->n_mixes; j++) {
            const struct net_mix *m = &net->mixes[level->first_mix + j];
            mix_softmax_backward(n, m->n, rows_of(net, c->act, m->gate_buf, m->gate_col, row),
                                 rows_of(net, c->grad, m->gate_buf, m->gate_col, row));
        }
    }
}

/* ---- levels ---- */

void level_forward(const struct net *net, const struct net_level *level,
                   const float *params, enum product kind, struct level_chunk *c)
{
    for (size_t i = 0; i < level->n_blocks; i++)
        block_forward(net, &net->blocks[level->first_block + i], params, kind, c);
    for (size_t i = 0; i < level->n_units; i++) {
        const struct net_unit *u = &net->units[level->first_unit + i];
        for (size_t j = 1; j < u->n_layers; j++)
            layer_forward(net, &net->layers[u->first + j], params, kind, c);
    }
    mixes_forward(net, level, c);
    for (size_t i = 0; i < level->n_ops; i++) {
        const struct net_op *op = &net->ops[level->first_op + i];
        op->kind->forward(&(struct op_run){net, op, params, kind, c});
    }
}

void level_forward_early(const struct net *net, const float *params, enum product kind, struct level_chunk *c)
{
    for (size_t i = 0; i < net_early_levels(net); i++) level_forward(net, &net->levels[i], params, kind, c);
}

void level_forward_later(const struct net *net, const float *params, enum product kind, struct level_chunk *c)
{
    for (size_t i = net_early_levels(net); i < net->n_levels; i++) level_forward(net, &net->levels[i], params, kind, c);
}

void level_backward(const struct net *net, const struct net_level *level,
                    const float *params, struct level_chunk *c)
{
    for (size_t i = level->n_ops; i-- > 0;) {
        const struct net_op *op = &net->ops[level->first_op + i];
        op->kind->backward(&(struct op_run){net, op, params, PRODUCT_TRAINING, c});
    }
    mixes_backward(net, level, c);
    for (size_t i = level->n_units; i-- > 0;) {
        const struct net_unit *u = &net->units[level->first_unit + i];
        for (size_t j = u->n_layers; j-- > 1;)
            layer_backward(net, &net->layers[u->first + j], j + 1 == u->n_layers, params, c);
    }
    for (size_t i = level->n_blocks; i-- > 0;)
        block_backward(net, &net->blocks[level->first_block + i], params, c);
}

void level_backward_from(const struct net *net, size_t first, const float *params, struct level_chunk *c)
{
    for (const struct net_columns *z = net->cleared; z < net->cleared + net->n_cleared; z++)
        for (size_t r = 0; r < c->n; r++)
            memset(rows_of(net, c->grad, z->buf, z->col, r).p, 0, z->width * sizeof(float));
    for (size_t i = net->n_levels; i-- > first;) level_backward(net, &net->levels[i], params, c);
}

/* ---- gradients of parameters ---- */

static void block_sums(const struct net *net, size_t i, const struct level_chunk *c,
                       struct sums *s)
{
    const struct net_block *b = &net->blocks[i];
    if (b->src == NET_X) return;
    struct matrix w = weights_of_block(c->weights, net, i);
    sums_product(s, &w, b->b, c->n,
                 (struct sums_rows){c->act[b->src] + b->src_col, NULL, net->buffers[b->src].width},
                 (struct sums_rows){c->grad[b->dst], c->grad16[b->dst], net->buffers[b->dst].width});
}

/* Layer i is not the first of its unit. */
static void layer_sums(const struct net *net, size_t i, const struct level_chunk *c,
                       struct sums *s)
{
    const struct net_layer *l = &net->layers[i];
    struct matrix w = weights_of_layer(c->weights, net, i);
    sums_product(s, &w, l->b, c->n,
                 (struct sums_rows){c->act[l->src] + l->src_col, narrow(net, l - 1, c, c->act16),
                                    net->buffers[l->src].width},
                 (struct sums_rows){c->grad[l->dst] + l->dst_col, narrow(net, l, c, c->grad16),
                                    net->buffers[l->dst].width});
}

static void norm_sums(const struct net_layer *l, const struct level_chunk *c, struct sums *s)
{
    if (l->norm == NET_NONE) return;
    struct sums_rows terms = {c->norm[l->norm], NULL, NORM_MEMORY(l->out)};
    sums_columns(s, l->gain, c->n, l->out, terms);
    terms.wide += l->out;
    sums_columns(s, l->bias, c->n, l->out, terms);
}

void level_sums(const struct net *net, const struct net_level *level, const float *params,
                const struct level_chunk *c, struct sums *s)
{
    for (size_t i = 0; i < level->n_blocks; i++) block_sums(net, level->first_block + i, c, s);
    for (size_t i = 0; i < level->n_units; i++) {
        const struct net_unit *u = &net->units[level->first_unit + i];
        for (size_t j = u->first; j < u->first + u->n_layers; j++) {
            if (j > u->first) layer_sums(net, j, c, s);
            norm_sums(&net->layers[j], c, s);
        }
    }
    for (size_t i = 0; i < level->n_ops; i++) {
        const struct net_op *op = &net->ops[level->first_op + i];
        if (op->kind->sums != NULL)
            op->kind->sums(&(struct op_run){.net = net, .op = op, .params = params, .chunk = c}, s);
    }
}
