/* The last step of compiling a model: turns the scheduled nodes of its graph into the layers and buffers of struct
 * net. The first layers of all MLPs that read the same input are fused into one matrix. Every output gets its
 * columns in a buffer, and every layer its parameters. */
#include <assert.h>
#include <string.h>

#include "common/base/smaller.h"
#include "model/ops/own_ops.h"
#include "model/plan/compile.h"

static size_t add_buffer(struct net *net, size_t width)
{
    net->buffers[net->n_buffers].width = net_round(width > 0 ? width : 1, NET_PAD);
    return net->n_buffers++;
}

/* Gives a node's output a buffer of activations of its own. */
static size_t place_alone(struct plan *p, size_t output)
{
    struct plan_output *o = &p->outputs[output];
    o->at = (struct net_head){add_buffer(&p->m->net, o->width), 0};
    return o->at.buf;
}

static struct net_columns columns_of(const struct plan *p, struct plan_piece piece)
{
    const struct net_head *at = &p->outputs[piece.output].at;
    return (struct net_columns){.buf = at->buf, .col = at->col + piece.col, .width = piece.width, .stops = piece.stops};
}

/* ---- parts ---- */

/* Whether input i of a node that gathers features is a list pooled by attention, whose value an op computes. */
static bool is_computed(const struct plan *p, const struct plan_node *node, size_t i)
{
    if (node->sort != NODE_PART || node->is_bias) return false;
    return model_input_attends(&p->m->inputs[node->in[i].input]);
}

static void place_part(struct plan *p, const struct plan_node *node)
{
    struct net *net = &p->m->net;
    if (p->outputs[node->first_out].n_reads == 0) return; /* no buffer: the first layer reads the features directly */
    size_t buf = place_alone(p, node->first_out);
    if (node->is_bias) {
        net->bias.x = buf;
        return;
    }
    struct net_gathered *inputs = plan_take(p, node->n_in, sizeof *inputs);
    size_t n = 0;
    for (size_t i = 0, col = 0; inputs != NULL && i < node->n_in; col += node->in[i++].width)
        if (!is_computed(p, node, i)) inputs[n++] = (struct net_gathered){node->in[i].input, col, node->in[i].stops};
    net->parts[net->n_parts++] = (struct net_part){buf, inputs, n, node->items, node->name};
}

/* A node that concatenates features has a buffer for them. For each list feature that is pooled by attention, this
 * adds an op that copies the attention's result into that buffer. */
static void place_copies(struct plan *p, const struct plan_node *node)
{
    struct net *net = &p->m->net;
    const struct plan_output *part = &p->outputs[node->first_out];
    for (size_t i = 0, col = 0; i < node->n_in; col += node->in[i++].width) {
        if (!is_computed(p, node, i) || part->n_reads == 0) continue;
        struct net_columns *from = plan_take(p, 1, sizeof *from);
        struct net_columns *to = plan_take(p, 1, sizeof *to);
        if (from == NULL || to == NULL) return;
        const struct net_op *attention = net_attention_op(net, node->in[i].input);
        *from = attention->out[0];
        from->stops = node->in[i].stops;
        *to = (struct net_columns){.buf = part->at.buf, .col = col, .width = from->width};
        net->ops[net->n_ops++] =
            (struct net_op){.kind = &op_join, .block = attention->block, .in = from, .out = to, .n_in = 1, .n_out = 1};
    }
}

/* ---- units ---- */

static enum net_keep keep_of(enum activation act, double dropout)
{
    if (act == ACT_GELU || act == ACT_SILU) return KEEP_INPUT;
    return act == ACT_TANH && dropout > 0 ? KEEP_OUTPUT : KEEP_NOTHING;
}

/* Describes hidden layer i of a stack of dense layers, with its activation, norm and dropout. */
static struct net_layer hidden_layer(struct net *net, const struct mlp_cfg *mlp, const char *unit, size_t i)
{
    struct net_layer l = {.out = mlp->layers.v[i],
                          .act = mlp->activation,
                          .keep = keep_of(mlp->activation, mlp->dropout),
                          .norm = NET_NONE};
    if (mlp->norm == NORM_LAYER) l.norm = net->n_norms++;
    if (mlp->dropout > 0) l.dropout = dropout_make(mlp->dropout, unit, i);
    net->dropout |= mlp->dropout > 0;
    return l;
}

/* Adds a node's stack of dense layers, such as an expert or a tower, to net->units, and the shapes of its layers to
 * net->layers. */
static struct net_unit *add_unit(struct net *net, struct plan_node *node)
{
    const struct plan_stack *s = &node->stack;
    struct net_unit *u = &net->units[node->unit = net->n_units++];
    *u = (struct net_unit){node->name, node->role, node->task, net->n_layers, stack_n_layers(s)};
    for (size_t i = 0, in = node->in[0].width; i < u->n_layers; i++) {
        struct net_layer *l = &net->layers[net->n_layers++];
        if (i < s->hidden.layers.n)
            *l = hidden_layer(net, &s->hidden, u->name, i);
        else
            *l = (struct net_layer){.out = s->out, .linear = true, .norm = NET_NONE};
        l->in = in;
        in = l->out;
    }
    return u;
}

/* Allocates weights and an output buffer for each dense layer of the node but the first. A logit goes into the
 * buffer that has those of all tasks. */
static void place_later_layers(struct plan *p, const struct plan_node *node)
{
    struct net *net = &p->m->net;
    const struct net_unit *u = &net->units[node->unit];
    for (size_t i = 1; i < u->n_layers; i++) {
        struct net_layer *l = &net->layers[u->first + i];
        l->src = l[-1].dst;
        l->src_col = l[-1].dst_col;
        l->ldw = net_round(l->out, l->out == 1 ? 1 : NET_PAD);
        l->w = plan_params(p, l->in * l->ldw);
        l->b = plan_params(p, l->out);
        if (node->is_logit && i + 1 == u->n_layers) {
            l->dst = net->logits;
            l->dst_col = node->logit;
        } else {
            l->dst = add_buffer(net, l->out);
            net->buffers[l->dst].pre = l->keep != KEEP_NOTHING;
        }
    }
}

static void place_unit(struct plan *p, const struct net_block *b, const struct plan_node *node)
{
    struct net *net = &p->m->net;
    const struct net_unit *u = &net->units[node->unit];
    struct net_layer *layers = &net->layers[u->first], *last = &layers[u->n_layers - 1];
    layers->src = b->src;
    layers->src_col = b->src_col;
    layers->dst = b->dst;
    layers->w = b->w + layers->dst_col;
    layers->ldw = b->n;
    layers->b = b->b + layers->dst_col;
    net->buffers[b->dst].pre |= layers->keep != KEEP_NOTHING;
    place_later_layers(p, node);
    for (struct net_layer *l = layers; l <= last; l++) {
        if (l->norm == NET_NONE) continue;
        l->gain = plan_params(p, l->out);
        l->bias = plan_params(p, l->out);
    }
    p->outputs[node->first_out].at = (struct net_head){last->dst, last->dst_col};
}

/* ---- blocks ---- */

/* Returns the alignment, in floats, of an MLP's output columns where the first layers of several MLPs are fused into
 * one matrix. Gates and towers are packed without gaps. Experts and bottoms are padded, because a mixture of experts
 * needs aligned inputs. */
static size_t slot_pad(const struct net_unit *u)
{
    return u->role == UNIT_EXPERT || u->role == UNIT_BOTTOM ? NET_PAD : 1;
}

/* Returns those columns of `piece` whose gradient an earlier node or an embedding needs. */
static struct range learning_columns(const struct plan *p, struct plan_piece piece)
{
    struct range needed = p->outputs[piece.output].learns;
    size_t first = needed.first > piece.col ? needed.first : piece.col;
    size_t end = smaller(needed.end, piece.col + piece.width);
    if (piece.stops || first >= end) return (struct range){0, 0};
    return (struct range){first - piece.col, end - piece.col};
}

static bool shares_block(const struct plan_node *node, const struct plan_node *first)
{
    return node->sort == NODE_STACK && node->reads_x == first->reads_x && pieces_are_equal(node->in[0], first->in[0]);
}

static struct net_block empty_block(const struct plan *p, const struct plan_node *first)
{
    struct net_columns src = columns_of(p, first->in[0]);
    return (struct net_block){.src = first->reads_x ? NET_X : src.buf,
                              .src_col = first->reads_x ? 0 : src.col,
                              .in = src.width,
                              .learns = learning_columns(p, first->in[0]),
                              .first_unit = p->m->net.n_units};
}

/* Fuses the first layers of all MLPs that read the same input as the MLP `first` into one weight matrix (a
 * net_block), so that one product computes them all. */
static void place_block(struct plan *p, const struct plan_node *first)
{
    struct net *net = &p->m->net;
    struct net_block *b = &net->blocks[net->n_blocks++];
    *b = empty_block(p, first);
    for (struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++) {
        if (!shares_block(node, first)) continue;
        const struct net_unit *u = add_unit(net, node);
        struct net_layer *l = &net->layers[u->first];
        l->dst_col = net_round(b->n, slot_pad(u));
        b->n = l->dst_col + net_round(l->out, slot_pad(u));
        b->n_units++;
    }
    b->n = net_round(b->n, first->reads_x ? NET_PAD_X : NET_PAD);
    b->dst = first->reads_x ? NET_Y : add_buffer(net, b->n);
    net->buffers[b->dst].width = b->n;
    if (first->reads_x) net->x_block = net->n_blocks - 1;
    b->w = plan_params(p, b->in * b->n);
    b->b = plan_params(p, b->n);
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        if (shares_block(node, first)) place_unit(p, b, node);
}

/* Moves a ReLU's backward step into the node that reads the ReLU's output, which has that output and its gradient in
 * registers anyway. That is possible only if `output` comes from a ReLU and has exactly `reads` readings, those of
 * that node. Returns the ReLU's layer, or NULL if the layer must apply its derivative itself. */
static const struct net_layer *hand_over_relu(struct plan *p, size_t output, size_t reads)
{
    const struct plan_output *o = &p->outputs[output];
    const struct plan_node *maker = &p->nodes[o->node];
    if (maker->sort != NODE_STACK || o->n_reads != reads) return NULL;
    const struct net_unit *u = &p->m->net.units[maker->unit];
    struct net_layer *last = &p->m->net.layers[u->first + u->n_layers - 1];
    last->reader_derives = !last->linear && last->act == ACT_RELU;
    return last->reader_derives ? last : NULL;
}

/* ---- mixes ---- */

static bool is_mix_of(const struct plan_node *node, size_t level)
{
    return node->sort == NODE_MIX && node->level == level;
}

/* Lists the experts that the mixtures in one level of the net read, in the order in which they were made.
 * place[output] becomes the number of the expert. */
static void list_experts(struct plan *p, size_t level, size_t *place)
{
    struct net *net = &p->m->net;
    memset(place, 0, p->n_outputs * sizeof *place);
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        for (size_t i = 1; is_mix_of(node, level) && i < node->n_in; i++) place[node->in[i].output]++;
    for (size_t i = 0; i < p->n_outputs; i++) {
        const struct plan_output *o = &p->outputs[i];
        if (place[i] == 0) continue;
        assert(o->at.col % NET_PAD == 0);
        net->experts[net->n_experts] = (struct net_expert){.buf = o->at.buf,
                                                           .col = o->at.col,
                                                           .width = o->width,
                                                           .relu = hand_over_relu(p, i, place[i]),
                                                           .seen = plan_take(p, place[i], sizeof(struct net_seen))};
        place[i] = net->n_experts++;
    }
}

static void place_mix(struct plan *p, const struct plan_node *node, const size_t *place)
{
    struct net *net = &p->m->net;
    size_t n = node->n_in - 1, *expert = plan_take(p, n, sizeof *expert);
    if (expert == NULL) return;
    for (size_t i = 0; i < n; i++) {
        struct net_expert *e = &net->experts[expert[i] = place[node->in[i + 1].output]];
        e->seen[e->n_seen++] = (struct net_seen){net->n_mixes, i};
    }
    struct net_columns gate = columns_of(p, node->in[0]);
    net->mixes[net->n_mixes++] = (struct net_mix){.name = node->name,
                                                  .task = node->task,
                                                  .gate_buf = gate.buf,
                                                  .gate_col = gate.col,
                                                  .n = n,
                                                  .expert = expert,
                                                  .dst = place_alone(p, node->first_out),
                                                  .width = p->outputs[node->first_out].width};
}

/* ---- ops ---- */

static void place_op(struct plan *p, const struct plan_node *node)
{
    struct net *net = &p->m->net;
    struct net_columns *in = plan_take(p, node->n_in, sizeof *in);
    struct net_columns *out = plan_take(p, node->n_out, sizeof *out);
    if (in == NULL || out == NULL) return;
    for (size_t i = 0; i < node->n_in; i++) in[i] = columns_of(p, node->in[i]);
    for (size_t i = 0; i < node->n_out; i++) {
        place_alone(p, node->first_out + i);
        out[i] = columns_of(p, node_piece(p, node, i));
    }
    const struct net_layer *relu = NULL;
    if (node->derives_relu && piece_is_whole(p, node->in[0])) relu = hand_over_relu(p, node->in[0].output, 1);
    net->ops[net->n_ops++] = (struct net_op){.kind = node->kind,
                                             .relu = relu,
                                             .block = node->name,
                                             .text = node->text,
                                             .in = in,
                                             .out = out,
                                             .n_in = node->n_in,
                                             .n_out = node->n_out,
                                             .spec = node->spec};
}

/* ---- the net ---- */

/* Writes the nodes of one level into the net. `place` is scratch for [n_outputs]. */
static void place_level(struct plan *p, size_t level, size_t *place)
{
    struct net *net = &p->m->net;
    struct net_level *l = &net->levels[level];
    *l = (struct net_level){.first_block = net->n_blocks,
                            .first_unit = net->n_units,
                            .first_mix = net->n_mixes,
                            .first_op = net->n_ops,
                            .first_expert = net->n_experts};
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        if (node->sort == NODE_STACK && node->level == level && node->unit == NET_NONE) place_block(p, node);
    list_experts(p, level, place);
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        if (is_mix_of(node, level)) place_mix(p, node, place);
    for (size_t i = 0; i < p->n_nodes; i++) {
        const struct plan_node *node = &p->nodes[p->order[i]];
        if (node->sort == NODE_OP && node->level == level) place_op(p, node);
    }
    for (size_t i = 0; level < net_early_levels(net) && i < p->n_nodes; i++) place_copies(p, &p->nodes[i]);
    l->n_blocks = net->n_blocks - l->first_block;
    l->n_units = net->n_units - l->first_unit;
    l->n_mixes = net->n_mixes - l->first_mix;
    l->n_ops = net->n_ops - l->first_op;
    l->n_experts = net->n_experts - l->first_expert;
}

static void reserve(struct plan *p)
{
    struct net *net = &p->m->net;
    size_t n[NODE_OP + 1] = {0}, mixed = 0;
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++) {
        n[node->sort]++;
        if (node->sort == NODE_MIX) mixed += node->n_in;
        for (size_t i = 0; i < node->n_in; i++) n[NODE_OP] += is_computed(p, node, i);
    }
    net->buffers = plan_take(p, 2 + p->n_outputs + p->n_layers, sizeof *net->buffers);
    net->layers = plan_take(p, p->n_layers, sizeof *net->layers);
    net->parts = plan_take(p, n[NODE_PART], sizeof *net->parts);
    net->units = plan_take(p, n[NODE_STACK], sizeof *net->units);
    net->blocks = plan_take(p, n[NODE_STACK], sizeof *net->blocks);
    net->mixes = plan_take(p, n[NODE_MIX], sizeof *net->mixes);
    net->experts = plan_take(p, mixed, sizeof *net->experts);
    net->ops = plan_take(p, n[NODE_OP], sizeof *net->ops);
    net->levels = plan_take(p, net->n_levels + 1, sizeof *net->levels);
    net->matrices = plan_take(p, p->n_matrices, sizeof *net->matrices);
    net->retrieval = plan_take(p, net->n_retrieval, sizeof *net->retrieval);
    net->heads = plan_take(p, p->m->n_tasks, sizeof *net->heads);
    if (p->bias_outputs != NULL) net->bias.heads = plan_take(p, p->m->n_tasks, sizeof *net->bias.heads);
}

static void place_results(struct plan *p)
{
    struct net *net = &p->m->net;
    for (size_t k = 0; k < p->m->n_tasks; k++) {
        struct net_columns z = columns_of(p, p->logits[k]);
        net->heads[k] = (struct net_head){z.buf, z.col};
        if (p->bias_outputs != NULL && k < p->m->n_ranking) net->bias.heads[k] = p->outputs[p->bias_outputs[k]].at;
    }
    for (size_t t = 0; t < net->n_retrieval; t++) {
        const struct plan_retrieval *r = &p->retrieval[t];
        net->retrieval[t].vector = columns_of(p, r->vector);
        if (r->item_bias.width > 0) net->retrieval[t].bias = columns_of(p, r->item_bias);
        if (r->popularity.width > 0) net->retrieval[t].popularity = columns_of(p, r->popularity);
    }
    for (size_t side = 0; side < N_SIDES && net->vectors.width > 0; side++)
        net->vectors.buf[side] = p->outputs[p->vectors[side]].at.buf;
}

void layout_net(struct plan *p)
{
    struct net *net = &p->m->net;
    size_t *place = plan_scratch(p, p->n_outputs, sizeof *place);
    reserve(p);
    if (p->status != ST_OK) return;
    for (; net->n_matrices < p->n_matrices; net->n_matrices++)
        net->matrices[net->n_matrices] = p->matrices[net->n_matrices];
    add_buffer(net, NET_PAD); /* NET_Y, the first layer's output, which is sized later */
    net->x_block = NET_NONE;
    net->logits = add_buffer(net, p->m->n_tasks);
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        if (node->sort == NODE_PART) place_part(p, node);
    for (size_t level = 0; level <= net->n_levels && p->status == ST_OK; level++) place_level(p, level, place);
    if (p->status == ST_OK) place_results(p);
}
