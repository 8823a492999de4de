/* Analyses the data flow of a compiled net. Going backwards, it decides which node overwrites each gradient and
 * which ones add to it. Going forwards, it finds the model's inputs that each buffer depends on. */
#include "model/plan/compile.h"

/* ---- gradients ---- */

/* Whether the gradient of one column of a buffer has a value yet, at some point of the backward pass: not yet,
 * because a node has overwritten it, or because it is zeroed before the pass. */
enum column_state { UNWRITTEN, WRITTEN, CLEARED };

/* Records that, in the backward pass, a node that has read these columns of a buffer writes their gradient. Returns
 * true if the node must add to the gradient instead of overwriting it, because some of the columns have one already.
 * The remaining columns are then marked to be zeroed before the pass. */
static bool write_gradient(uint8_t *const *state, size_t buf, size_t col, size_t width)
{
    uint8_t *own = state[buf] + col;
    bool add = false;
    for (size_t j = 0; j < width; j++) add |= own[j] != UNWRITTEN;
    for (size_t j = 0; j < width; j++)
        if (own[j] == UNWRITTEN) own[j] = add ? CLEARED : WRITTEN;
    return add;
}

/* Decides for each node in one level of the net whether it adds to its inputs' gradients or overwrites them, in the
 * order of level_backward(). */
static void follow_level(struct net *net, const struct net_level *level, uint8_t *const *state)
{
    for (size_t i = level->n_ops; i-- > 0;) {
        const struct net_op *op = &net->ops[level->first_op + i];
        for (struct net_columns *in = op->in; in < op->in + op->n_in; in++)
            if (!in->stops) in->add = write_gradient(state, in->buf, in->col, in->width);
    }
    for (size_t i = 0; i < level->n_experts; i++) {
        struct net_expert *e = &net->experts[level->first_expert + i];
        e->add = write_gradient(state, e->buf, e->col, e->width);
    }
    for (size_t i = 0; i < level->n_mixes; i++) {
        const struct net_mix *m = &net->mixes[level->first_mix + i];
        write_gradient(state, m->gate_buf, m->gate_col, m->n);
    }
    for (size_t i = level->n_blocks; i-- > 0;) {
        struct net_block *b = &net->blocks[level->first_block + i];
        if (b->src == NET_X) continue;
        b->add = write_gradient(state, b->src, b->src_col + b->learns.first, b->learns.end - b->learns.first);
    }
}

/* Marks for zeroing the gradient of each output that no later node writes a gradient to, since the node that made
 * the output still reads that gradient in the backward pass. An op's outputs after the first are its private memory,
 * and need no gradient unless another node reads them. */
static void clear_unread(const struct plan *p, uint8_t *const *state)
{
    for (size_t i = 0; i < p->n_outputs; i++) {
        const struct plan_output *o = &p->outputs[i];
        const struct plan_node *node = &p->nodes[o->node];
        bool is_result = o->n_reads > 0 || (node->sort != NODE_PART && i == node->first_out);
        if (node->is_bias || !is_result) continue;
        uint8_t *own = state[o->at.buf] + o->at.col;
        for (size_t j = o->learns.first; j < o->learns.end; j++)
            if (own[j] == UNWRITTEN) own[j] = CLEARED;
    }
}

/* Counts the stretches of adjacent gradient columns that must be zeroed before the backward pass, and lists them if
 * `out` is not NULL. */
static size_t list_cleared(const struct net *net, uint8_t *const *state, struct net_columns *out)
{
    size_t n = 0;
    for (size_t buf = 0; buf < net->n_buffers; buf++)
        for (size_t j = 0; j < net->buffers[buf].width; j++) {
            size_t first = j;
            while (j < net->buffers[buf].width && state[buf][j] == CLEARED) j++;
            if (j > first && out != NULL) out[n] = (struct net_columns){.buf = buf, .col = first, .width = j - first};
            n += j > first;
        }
    return n;
}

void flow_gradients(struct plan *p)
{
    struct net *net = &p->m->net;
    uint8_t **state = plan_scratch(p, net->n_buffers, sizeof *state);
    for (size_t i = 0; state != NULL && i < net->n_buffers; i++) state[i] = plan_scratch(p, net->buffers[i].width, 1);
    if (state == NULL || p->status != ST_OK) return;
    for (size_t k = 0; k < p->m->n_tasks; k++) write_gradient(state, net->heads[k].buf, net->heads[k].col, 1);
    for (size_t t = 0; t < net->n_retrieval; t++) {
        const struct net_retrieval *r = &net->retrieval[t];
        write_gradient(state, r->vector.buf, r->vector.col, r->vector.width);
        write_gradient(state, r->bias.buf, r->bias.col, r->bias.width);
        write_gradient(state, r->popularity.buf, r->popularity.col, r->popularity.width);
    }
    /* For a list that is pooled by attention and read by layer 1, that layer is the first to write the gradient of
     * the pooled vector. */
    for (size_t i = 0; i < net->n_attentions; i++) {
        const struct net_columns *result = net->ops[i].out;
        if (p->m->x_offset[net->attentions[i].input] != NET_NONE)
            write_gradient(state, result->buf, result->col, result->width);
    }
    for (size_t i = net->n_levels; i-- > 0;) follow_level(net, &net->levels[i], state);
    clear_unread(p, state);
    net->cleared = plan_take(p, list_cleared(net, state, NULL), sizeof *net->cleared);
    if (net->cleared != NULL) net->n_cleared = list_cleared(net, state, net->cleared);
}

/* ---- dependencies ---- */

static size_t n_words(const struct model *m)
{
    return m->n_inputs / 64 + 1;
}

static void depend_on_input(const struct model *m, size_t buf, size_t input)
{
    m->net.buffers[buf].inputs[input / 64] |= (uint64_t)1 << input % 64;
}

static void depend_on_buffer(const struct model *m, size_t buf, size_t source)
{
    for (size_t i = 0; i < n_words(m); i++) m->net.buffers[buf].inputs[i] |= m->net.buffers[source].inputs[i];
}

static void spread_level(const struct model *m, const struct net_level *level)
{
    const struct net *net = &m->net;
    for (size_t i = 0; i < level->n_units; i++) {
        const struct net_unit *u = &net->units[level->first_unit + i];
        for (const struct net_layer *l = &net->layers[u->first]; l < &net->layers[u->first + u->n_layers]; l++)
            if (l->src != NET_X) depend_on_buffer(m, l->dst, l->src);
    }
    for (size_t i = 0; i < level->n_mixes; i++) {
        const struct net_mix *mix = &net->mixes[level->first_mix + i];
        depend_on_buffer(m, mix->dst, mix->gate_buf);
        for (size_t j = 0; j < mix->n; j++) depend_on_buffer(m, mix->dst, net->experts[mix->expert[j]].buf);
    }
    for (size_t i = 0; i < level->n_ops; i++) {
        const struct net_op *op = &net->ops[level->first_op + i];
        for (size_t j = 0; j < op->n_in; j++) depend_on_buffer(m, op->out[0].buf, op->in[j].buf);
        for (size_t j = 1; j < op->n_out; j++) depend_on_buffer(m, op->out[j].buf, op->out[0].buf);
    }
}

void flow_dependencies(struct plan *p)
{
    const struct model *m = p->m;
    const struct net *net = &m->net;
    for (size_t i = 0; i < net->n_buffers; i++) net->buffers[i].inputs = plan_take(p, n_words(m), sizeof(uint64_t));
    if (p->status != ST_OK) return;
    for (size_t i = 0; i < m->n_x_inputs; i++) depend_on_input(m, NET_Y, m->x_inputs[i]);
    for (const struct net_part *part = net->parts; part < net->parts + net->n_parts; part++)
        for (size_t i = 0; i < part->n_inputs; i++) depend_on_input(m, part->buf, part->inputs[i].input);
    for (size_t i = 0; i < net->n_attentions; i++) depend_on_input(m, net->ops[i].out->buf, net->attentions[i].input);
    for (size_t i = 0; i < net->n_levels; i++) spread_level(m, &net->levels[i]);
}
