/* The net of a model as nodes of a graph. */
#include "serve/export/onnx/onnx_impl.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"
#include "common/config/rules/rules.h"
#include "common/kinds/loss.h"
#include "common/math/target.h"
#include "model/assemble/factors.h"
#include "model/ensemble.h"
#include "model/layers/norm.h"
#include "model/ops/op.h"
#include "model/assemble/tables.h"

/* ---- buffers ---- */

static void add_piece(struct onnx_graph *g, size_t buf, size_t col, size_t n, const char *value)
{
    struct onnx_piece *p = ARRAY_PUSH(g->pieces, g->n_pieces, g->max_pieces);
    if (p) *p = (struct onnx_piece){buf, col, n, value};
    g->o->failed |= !p;
}

/* The piece written last that holds a column. */
static const struct onnx_piece *find_piece(const struct onnx_graph *g, size_t buf, size_t col)
{
    for (size_t i = g->n_pieces; i-- > 0;) {
        const struct onnx_piece *p = &g->pieces[i];
        if (p->buf == buf && col >= p->col && col < p->col + p->n) return p;
    }
    return NULL;
}

/* Columns [col, col + n) of a buffer, of one piece or of several side by side. */
static const char *read_columns(struct onnx_graph *g, size_t buf, size_t col, size_t n)
{
    const char *parts = NULL, *part;
    for (size_t end = col + n; col < end;) {
        const struct onnx_piece *p = find_piece(g, buf, col);
        if (!p) {
            g->o->failed = true;
            return "";
        }
        size_t last = p->col + p->n < end ? p->col + p->n : end;
        part = p->col == col && p->n == last - col ? p->value : onnx_columns(g, p->value, col - p->col, last - p->col);
        parts = parts ? onnx_concat(g, 1, parts, part) : part;
        col = last;
    }
    return parts;
}

/* ---- layers ---- */

static const char *add(struct onnx_graph *g, const char *a, const char *b)
{
    return onnx_node(g->o, "Add", NULL, NULL, a, b, NULL);
}

static const char *sigmoid_times(struct onnx_graph *g, const char *x, const char *of)
{
    return onnx_node(g->o, "Mul", NULL, NULL, x, onnx_node(g->o, "Sigmoid", NULL, NULL, of, NULL), NULL);
}

/* 1 / (1 + e^-z). ONNX Runtime's Sigmoid is an approximation with an absolute error of 1e-7, which leaves
 * small probabilities few digits, or none. */
const char *onnx_probability(struct onnx_graph *g, const char *z)
{
    const char *odds = onnx_node(g->o, "Exp", NULL, NULL, onnx_node(g->o, "Neg", NULL, NULL, z, NULL), NULL);
    return onnx_node(g->o, "Div", NULL, NULL, onnx_number(g, 1), add(g, odds, onnx_number(g, 1)), NULL);
}

static const char *scaled(struct onnx_graph *g, const char *x, float by)
{
    return onnx_node(g->o, "Mul", NULL, NULL, x, onnx_number(g, by), NULL);
}

static const char *activate(struct onnx_graph *g, enum activation act, const char *x)
{
    switch (act) {
    case ACT_RELU:
        return onnx_node(g->o, "Relu", NULL, NULL, x, NULL);
    case ACT_TANH:
        return onnx_node(g->o, "Tanh", NULL, NULL, x, NULL);
    case ACT_SILU:
        return sigmoid_times(g, x, x);
    case ACT_GELU: {
        /* x sigmoid(1.59576912 (x + 0.044715 x^3)), as common/math/activation.c */
        const char *cube = onnx_node(g->o, "Mul", NULL, NULL, onnx_node(g->o, "Mul", NULL, NULL, x, x, NULL), x, NULL);
        return sigmoid_times(g, x, scaled(g, add(g, x, scaled(g, cube, 0.044715f)), 1.59576912f));
    }
    }
    return x;
}

static const char *norm(void *graph, const char *x, size_t width, size_t gain, size_t bias)
{
    struct onnx_graph *g = graph;
    struct buffer a = {0};
    onnx_attribute_float(&a, "epsilon", NORM_EPS);
    return onnx_node(g->o, "LayerNormalization", NULL, &a, x, onnx_floats(g->o, width, 0, 0, g->params + gain),
                     onnx_floats(g->o, width, 0, 0, g->params + bias), NULL);
}

/* What follows a layer's product: norm and activation. */
static void end_layer(struct onnx_graph *g, const struct net_layer *l, const char *y)
{
    if (l->norm != NET_NONE) y = norm(g, y, l->out, l->gain, l->bias);
    if (!l->linear) y = activate(g, l->act, y);
    add_piece(g, l->dst, l->dst_col, l->out, y);
}

/* x w + b of the block that reads x: each input's share, then the bias. */
static const char *product_of_x(struct onnx_graph *g, const struct net_block *b)
{
    const struct model *m = g->model;
    const char *y = NULL;
    for (size_t j = 0; j < m->n_inputs; j++) {
        size_t i = m->by_name[j];
        if (m->x_offset[i] == NET_NONE) continue;
        if (model_input_attends(&m->inputs[i]))
            g->x[i] = read_columns(g, net_attention_op(&m->net, i)->out->buf, 0, m->inputs[i].width);
        const char *share = onnx_product_of(g, i, g->params + b->w + m->x_offset[i] * b->n, b->n, b->n);
        y = y ? add(g, y, share) : share;
    }
    const char *bias = onnx_floats(g->o, b->n, 0, 0, g->params + b->b);
    return y ? add(g, y, bias) : NULL;
}

/* x times the weights at the offset w of the parameters, plus the bias at the offset b. */
static const char *product(struct onnx_graph *g, const char *x, size_t in, size_t out, size_t w, size_t ldw, size_t b)
{
    const char *y = onnx_node(g->o, "MatMul", NULL, NULL, x, onnx_floats(g->o, in, out, ldw, g->params + w), NULL);
    return b == NET_NONE ? y : add(g, y, onnx_floats(g->o, out, 0, 0, g->params + b));
}

static void put_block(struct onnx_graph *g, const struct net_block *b)
{
    const struct net *net = &g->model->net;
    const char *y = NULL;
    if (b->src == NET_X)
        y = product_of_x(g, b);
    else if (b->in > 0)
        y = product(g, read_columns(g, b->src, b->src_col, b->in), b->in, b->n, b->w, b->n, b->b);
    for (size_t i = 0; i < b->n_units; i++) {
        const struct net_layer *l = &net->layers[net->units[b->first_unit + i].first];
        /* Without an input the layer is its bias, [out], which later sums spread. */
        const char *columns = y ? onnx_columns(g, y, l->dst_col, l->dst_col + l->out)
                                : onnx_floats(g->o, l->out, 0, 0, g->params + b->b + l->dst_col);
        end_layer(g, l, columns);
    }
}

static void put_layer(struct onnx_graph *g, const struct net_layer *l)
{
    end_layer(g, l, product(g, read_columns(g, l->src, l->src_col, l->in), l->in, l->out, l->w, l->ldw, l->b));
}

/* ---- mixtures ---- */

/* w = softmax(gate), branch = sum of w_i expert_i. */
static void put_mix(struct onnx_graph *g, const struct net_mix *mix)
{
    const struct net *net = &g->model->net;
    const char *w = ONNX_NODE(g, "Softmax", read_columns(g, mix->gate_buf, mix->gate_col, mix->n));
    const char *sum = NULL;
    for (size_t i = 0; i < mix->n; i++) {
        const struct net_expert *e = &net->experts[mix->expert[i]];
        const char *expert = read_columns(g, e->buf, e->col, e->width);
        const char *term = onnx_node(g->o, "Mul", NULL, NULL, expert, onnx_columns(g, w, i, i + 1), NULL);
        sum = sum ? add(g, sum, term) : term;
    }
    if (sum) add_piece(g, mix->dst, 0, mix->width, sum);
}

/* ---- other ops, as they tell of themselves (model/ops/op_trace.h) ---- */

static op_value trace_read(void *arg, size_t buf, size_t col, size_t n)
{
    return read_columns(arg, buf, col, n);
}

static void trace_write(void *arg, size_t buf, size_t col, size_t n, op_value value)
{
    add_piece(arg, buf, col, n, value);
}

static op_value trace_matrix(void *arg, op_value x, size_t in, size_t out, size_t w, size_t ldw, size_t b)
{
    return product(arg, x, in, out, w, ldw, b);
}

static op_value trace_weights(void *arg, size_t in, size_t out, size_t w, size_t ldw)
{
    struct onnx_graph *g = arg;
    return onnx_floats(g->o, in, out, ldw, g->params + w);
}

static op_value trace_constant(void *arg, size_t n, const float *v)
{
    struct onnx_graph *g = arg;
    return onnx_floats(g->o, n, 0, 0, v);
}

static op_value trace_one(void *arg, enum op_step step, op_value a, op_value b)
{
    static const char *const names[] = {
        [STEP_ADD] = "Add", [STEP_SUB] = "Sub",   [STEP_MUL] = "Mul",       [STEP_DIV] = "Div",
        [STEP_MIN] = "Min", [STEP_MAX] = "Max",   [STEP_MATMUL] = "MatMul", [STEP_RELU] = "Relu",
        [STEP_LOG] = "Log", [STEP_SQRT] = "Sqrt", [STEP_TANH] = "Tanh",     [STEP_FLATTEN] = "Flatten"};
    struct onnx_graph *g = arg;
    if (step == STEP_SIGMOID) return onnx_probability(g, a);
    if (step == STEP_GELU) return activate(g, ACT_GELU, a);
    if (step == STEP_SILU) return activate(g, ACT_SILU, a);
    if (step == STEP_JOIN) return onnx_concat(g, -1, a, b);
    if (step == STEP_ROW_SUM) return ONNX_NODE(g, "ReduceSum", a, g->axis1);
    return ONNX_NODE(g, names[step], a, b);
}

static void put_op(struct onnx_graph *g, const struct net_op *op)
{
    struct op_trace t = {.params = g->params,
                         .arg = g,
                         .read = trace_read,
                         .write = trace_write,
                         .product = trace_matrix,
                         .step = trace_one,
                         .constant = trace_constant,
                         .matrix = trace_weights,
                         .norm = norm,
                         .items = onnx_trace_items,
                         .mask = onnx_trace_mask,
                         .heads = onnx_trace_heads,
                         .list = onnx_trace_list,
                         .list_sums = onnx_trace_list_sums};
    assert(op->kind->trace != NULL);
    op->kind->trace(op, &t);
}

const char *onnx_own_columns(struct onnx_graph *g, const char *rows, size_t input)
{
    const struct model_input *in = &g->model->inputs[input];
    if (!g->m->model->ensemble || in->is_given) return rows;
    return onnx_columns(g, rows, g->member * in->width, (g->member + 1) * in->width);
}

static void put_sequence(struct onnx_graph *g, const struct net_part *part)
{
    const struct net_gathered *at = part->inputs;
    const size_t width = g->model->inputs[at->input].width, floats = part->items.max_len * width;
    struct onnx_lists lists = g->lists[at->input];
    const char *length;
    lists.rows = onnx_own_columns(g, lists.rows, at->input);
    add_piece(g, part->buf, at->col, floats, onnx_sequence(g, &lists, part->items, &length));
    add_piece(g, part->buf, at->col + floats, 1, length);
}

/* A level is one column of 1 among zeros. */
static void put_part(struct onnx_graph *g, const struct net_part *part)
{
    for (const struct net_gathered *at = part->inputs; at < part->inputs + part->n_inputs; at++) {
        const struct model_input *in = &g->model->inputs[at->input];
        const char *x = g->x[at->input];
        add_piece(g, part->buf, at->col, in->width, in->kind == INPUT_ONE_HOT ? onnx_one_hot(g, x, in->width) : x);
    }
}

/* ---- outputs ---- */

/* Direct inputs: [batch, K] to be added to the logits; NULL when there are none. */
static const char *direct_sum(struct onnx_graph *g)
{
    const struct model *m = g->model;
    const char *sum = NULL;
    for (size_t j = 0; j < m->n_inputs; j++) {
        size_t i = m->by_name[j];
        if (!m->inputs[i].direct) continue;
        const float *w = g->params + m->net.direct.w + m->direct_row[i] * m->net.direct.ld;
        const char *share = m->inputs[i].kind == INPUT_ID ? g->x[i]
                                                          : onnx_product_of(g, i, w, m->n_ranking, m->net.direct.ld);
        sum = sum ? add(g, sum, share) : share;
    }
    return sum;
}

static const char *in_label_unit(struct onnx_graph *g, struct label_scale scale, const char *z)
{
    if (!label_scale_is_set(scale)) return z;
    z = onnx_node(g->o, "Mul", NULL, NULL, z, onnx_number(g, (float)scale.spread), NULL);
    return add(g, z, onnx_number(g, (float)scale.mean));
}

/* What a task's output says, but for the duration of completion. */
static const char *link(struct onnx_graph *g, size_t task, const char *z)
{
    switch (loss_entries[g->m->settings->tasks[task].loss]->link) {
    case LINK_SIGMOID:
        return onnx_probability(g, z);
    case LINK_EXP:
        return onnx_node(g->o, "Exp", NULL, NULL, z, NULL);
    case LINK_EXPM1:
        z = onnx_node(g->o, "Max", NULL, NULL, z, onnx_number(g, 0), NULL);
        return onnx_node(g->o, "Sub", NULL, NULL, onnx_node(g->o, "Exp", NULL, NULL, z, NULL), onnx_number(g, 1), NULL);
    case LINK_IDENTITY:
        break;
    }
    return z;
}

/* sum[K] += the values of this member's tasks, [batch, 1]; logits[k * stride] are their logits. */
static void add_values(struct onnx_graph *g, const char **sum, const char **logits, size_t stride)
{
    const struct model *m = g->model;
    const char *direct = direct_sum(g);
    for (size_t k = 0; k < m->n_tasks; k++) {
        const struct net_head *h = &m->net.heads[k];
        const char *z = find_piece(g, h->buf, h->col) ? read_columns(g, h->buf, h->col, 1) : NULL;
        const char *own = direct && k < m->n_ranking ? onnx_columns(g, direct, k, k + 1) : NULL;
        z = z && own ? add(g, z, own) : z ? z : own;
        if (!z) g->o->failed = true;
        logits[k * stride] = z ? in_label_unit(g, m->tasks[k].label_scale, z) : "";
        const char *value = link(g, k, logits[k * stride]);
        sum[k] = sum[k] ? add(g, sum[k], value) : value;
    }
}

static const char *times_duration(struct onnx_graph *g, const char *task, const char *share)
{
    char *duration = arena_printf(g->o->arena, "%s.duration", task);
    if (!duration) g->o->failed = true;
    onnx_input(g->o, duration ? duration : "", "the duration of task", task, ONNX_FLOAT, "batch", 1);
    return onnx_node(g->o, "Mul", NULL, NULL, share, duration ? duration : "", NULL);
}

static void put_outputs(struct onnx_graph *g, const char *const *sum)
{
    for (size_t k = 0; k < g->m->model->n_tasks; k++) {
        const char *task = g->m->outputs.tasks[k].name, *value = sum[k];
        if (loss_has_duration(g->m->settings->tasks[k].loss)) value = times_duration(g, task, value);
        onnx_node(g->o, "Squeeze", task, NULL, value, g->axis1, NULL);
        onnx_output(g->o, task, "task", task, "batch", 0);
    }
}

/* ---- the whole ---- */

static enum status check(const struct mtps_model *m, struct error *err)
{
    if (m->parts.n) return error_set(err, ST_USAGE, "a published version cannot be exported to ONNX");
    struct rule_facts facts = {.has = {[TRAIT_ONNX] = true, [TRAIT_DELTA] = m->base}};
    for (size_t t = 0; t < m->kinds->n; t++) facts.has[TRAIT_ROUNDED_ROWS] |= m->tables.v[t].type != SECTION_F32;
    return rules_check(RULES_EXPORTING, NULL, &facts, err);
}

/* Inputs and outputs are named after these, some with a word behind or `wide/` before. */
static void reserve_names(struct onnx_graph *g)
{
    for (size_t i = 0; i < g->m->schema->n_features; i++) onnx_reserve(g->o, g->m->schema->features[i].name);
    for (size_t k = 0; k < g->m->model->n_tasks; k++) onnx_reserve(g->o, g->m->outputs.tasks[k].name);
    for (size_t i = 0; i < g->m->named.n; i++) onnx_reserve(g->o, g->m->named.scores[i].name);
}

/* The model, or a member of it, becomes what is written; its inputs are its columns of the rows. */
static void choose(struct onnx_graph *g, size_t member, const float *params)
{
    const struct ensemble *all = g->m->model->ensemble;
    g->n_pieces = 0;
    g->member = member;
    g->model = all ? all->members[member] : g->m->model;
    g->params = params + (all ? member * all->stride : 0);
    for (size_t i = 0; i < g->model->n_inputs; i++) {
        const struct model_input *in = &g->model->inputs[i];
        bool has_rows = in->kind == INPUT_ID && g->of_all[i];
        g->x[i] = has_rows ? onnx_own_columns(g, g->of_all[i], i) : g->of_all[i];
    }
}

static void put_levels(struct onnx_graph *g)
{
    const struct net *net = &g->model->net;
    for (size_t i = 0; i < net->n_parts; i++)
        (net->parts[i].items.max_len > 0 ? put_sequence : put_part)(g, &net->parts[i]);
    for (size_t i = 0; i < net->n_levels; i++) {
        const struct net_level *level = &net->levels[i];
        for (size_t j = 0; j < level->n_blocks; j++) put_block(g, &net->blocks[level->first_block + j]);
        for (size_t j = 0; j < level->n_units; j++) {
            const struct net_unit *u = &net->units[level->first_unit + j];
            for (size_t l = 1; l < u->n_layers; l++) put_layer(g, &net->layers[u->first + l]);
        }
        for (size_t j = 0; j < level->n_mixes; j++) put_mix(g, &net->mixes[level->first_mix + j]);
        for (size_t j = 0; j < level->n_ops; j++) put_op(g, &net->ops[level->first_op + j]);
    }
}

static void put_net(struct onnx_graph *g)
{
    size_t n = g->m->model->ensemble ? g->m->model->ensemble->n : 1;
    const float *params = g->params;
    int64_t zero = 0, one = 1;
    const char **sum = arena_take(g->o->arena, g->m->model->n_tasks, sizeof *sum);
    const char **logits = arena_take(g->o->arena, g->m->model->n_tasks * n, sizeof *logits);
    if (!sum || !logits) {
        g->o->failed = true;
        return;
    }
    reserve_names(g);
    g->zero = onnx_ints(g->o, 1, &zero);
    g->axis1 = onnx_ints(g->o, 1, &one);
    if (g->opt->tables) onnx_rows(g);
    if (g->o->failed) return;
    onnx_inputs(g);
    for (size_t i = 0; i < n; i++) {
        choose(g, i, params);
        put_levels(g);
        add_values(g, sum, logits + i, n);
    }
    for (size_t k = 0; n > 1 && k < g->m->model->n_tasks; k++) sum[k] = scaled(g, sum[k], 1 / (float)n);
    for (size_t k = 0; k < g->m->model->n_tasks; k++)
        if (g->m->factors->of_amount[k] != 1) sum[k] = scaled(g, sum[k], (float)g->m->factors->of_amount[k]);
    onnx_calibrate(g, logits, n, sum);
    put_outputs(g, sum);
}

static enum status write_graph(struct onnx_graph *g, char **bytes, size_t *n, struct error *err)
{
    struct ranking *ranking;
    TRY(ranking_create_numeric(g->m->settings, &ranking, err));
    put_net(g);
    onnx_ranking(g->o, ranking);
    if (g->opt->triton) onnx_triton(g->o, g->opt->triton);
    enum status st = onnx_finish(g->o, g->m->info.name, bytes, n, err);
    ranking_destroy(ranking);
    return st;
}

/* A little more than the model will take. */
static uint64_t expected_bytes(const struct mtps_model *m, const struct onnx_options *opt)
{
    enum { KEY_BYTES = 16, NODE_BYTES = 1 << 20 };
    uint64_t bytes = NODE_BYTES + model_n_params(m->model) * sizeof(float);
    for (size_t t = 0; opt->tables && t < m->kinds->n; t++)
        bytes += m->tables.v[t].keys.n * (KEY_BYTES + m->tables.v[t].dim * sizeof(float));
    return bytes;
}

enum status onnx_check(struct mtps_model *m, const struct onnx_options *opt, struct error *err)
{
    uint64_t bytes = 0; /* of the embedding rows alone */
    TRY(check(m, err));
    TRY(onnx_check_calibration(m, opt, err));
    for (size_t t = 0; opt->tables && t < m->kinds->n; t++)
        bytes += m->tables.v[t].keys.n * m->tables.v[t].dim * sizeof(float);
    return onnx_check_size(bytes, err);
}

enum status onnx_write(struct mtps_model *m, const struct onnx_options *opt, char **bytes, size_t *n,
                       struct error *err)
{
    struct onnx o;
    float *params;
    TRY(onnx_check(m, opt, err));
    const uint64_t expected = smaller(expected_bytes(m, opt), INT32_MAX);
    memory_use_expect(expected + model_n_params(m->model) * sizeof *params, "the ONNX graph", NULL);
    TRY(loaded_params(m, &params, err));
    enum status st = onnx_init(&o, expected, err);
    if (st == ST_OK) {
        struct onnx_graph g = {.o = &o, .m = m, .opt = opt, .params = params};
        ARENA_ARRAY(o.arena, g.x, m->model->n_inputs + 1);
        ARENA_ARRAY(o.arena, g.of_all, m->model->n_inputs + 1);
        ARENA_ARRAY(o.arena, g.lists, m->model->n_inputs + 1);
        ARENA_ARRAY(o.arena, g.rows, m->model->n_inputs + 1);
        ARENA_ARRAY(o.arena, g.declared, m->schema->n_features + 1);
        st = arena_status(o.arena, "ONNX", err);
        if (st == ST_OK) st = write_graph(&g, bytes, n, err);
        mem_free(g.pieces);
        onnx_close(&o);
    }
    mem_free(params);
    return st;
}
