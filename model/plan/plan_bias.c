/* The place of the bias tower (model/train/bias_tower.h) in a net, and its tensors. */
#include "model/plan/plan.h"

/* The tower has a level after those that scoring runs. */
static const struct net_level *bias_level(const struct net *net)
{
    return &net->levels[net->n_levels];
}

static enum status plan_units(struct plan *p, size_t width)
{
    struct model *m = p->m;
    /* A tanh has a slope from the start for every input, however few the inputs are. */
    const struct mlp_cfg mlp = {.layers = m->cfg.bias_tower.layers,
                                .activation = ACT_TANH};
    plan_level_begin(p);
    plan_block_begin(p, p->net->bias.x, width);
    for (size_t k = 0; k < m->n_tasks; k++) {
        const char *name = arena_printf(m->arena, "bias/%s", m->tasks[k].name);
        if (name == NULL) return plan_nomem(p);
        plan_unit(p, name, UNIT_TOWER, k, (struct plan_stack){&mlp, 1}, width);
    }
    /* Towers write into net.logits, and these need a buffer of their own. */
    size_t logits = p->net->logits;
    p->net->logits = plan_buffer(p, m->n_tasks);
    enum status st = plan_block_end(p);
    p->net->logits = logits;
    return st;
}

enum status plan_bias(struct plan *p)
{
    struct net *net = p->net;
    size_t width = 0;
    for (size_t i = 0; i < p->m->n_bias_inputs; i++) width += p->m->bias_inputs[i].width;
    if (width == 0) return ST_OK;
    net->bias.x = plan_buffer(p, width);
    net->bias.heads = arena_take(p->m->arena, p->m->n_tasks, sizeof *net->bias.heads);
    if (net->bias.heads == NULL) return plan_nomem(p);
    TRY(plan_units(p, width));
    net->n_levels--;
    for (size_t k = 0; k < p->m->n_tasks; k++) {
        const struct net_unit *u = &net->units[bias_level(net)->first_unit + k];
        const struct net_layer *last = &net->layers[u->first + u->n_layers - 1];
        net->bias.heads[k] = (struct net_head){last->dst, last->dst_col};
    }
    return ST_OK;
}

/* ---- tensors ---- */

/* The last layer starts at 0, so a new tower changes no output. The first starts large, like
 * embeddings of unit size: the tower must explain an effect sooner than the items' rows do. */
static struct model_tensor weights(const struct net_layer *l, size_t row, size_t rows,
                                   bool first)
{
    return (struct model_tensor){.offset = l->w + row * l->ldw,
                                 .rows = rows,
                                 .cols = l->out,
                                 .stride = l->ldw,
                                 .init = l->linear ? TENSOR_ZERO
                                         : first   ? TENSOR_UNIFORM
                                                   : TENSOR_GLOROT,
                                 .constant = 1,
                                 .fan_in = l->in,
                                 .fan_out = l->out,
                                 .decay = true};
}

static enum status layer_tensors(struct model *m, const struct net_unit *u, size_t i,
                                 struct error *err)
{
    const struct net_layer *l = &m->net.layers[u->first + i];
    if (i > 0)
        TRY(tensors_add(m, arena_printf(m->arena, "%s/layer%zu/w", u->name, i),
                        weights(l, 0, l->in, false), err));
    for (size_t f = 0, row = 0; i == 0 && f < m->n_bias_inputs; f++) {
        const struct model_input *in = &m->bias_inputs[f];
        TRY(tensors_add(m, arena_printf(m->arena, "%s/layer0/w/%s", u->name, in->name),
                        weights(l, row, in->width, true), err));
        row += in->width;
    }
    const struct model_tensor bias = {
        .offset = l->b, .rows = 1, .cols = l->out, .stride = l->out, .init = TENSOR_ZERO};
    return tensors_add(m, arena_printf(m->arena, "%s/layer%zu/b", u->name, i), bias, err);
}

size_t plan_first_bias_unit(const struct net *net)
{
    return net->bias.heads != NULL ? bias_level(net)->first_unit : net->n_units;
}

enum status plan_bias_tensors(struct model *m, struct error *err)
{
    for (size_t i = plan_first_bias_unit(&m->net); i < m->net.n_units; i++)
        for (size_t j = 0; j < m->net.units[i].n_layers; j++)
            TRY(layer_tensors(m, &m->net.units[i], j, err));
    return ST_OK;
}
