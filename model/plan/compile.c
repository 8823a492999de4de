/* Runs the passes of the compiler (compile.h). */
#include "model/plan/compile.h"

#include "common/config/rules/rules.h"
#include "model/blocks/graph.h"

/* Plans the list features with `pool: attention`. They are the only features with an input, their target. */
static void plan_attentions(struct plan *p)
{
    const struct graph *g = p->m->graph;
    struct net *net = &p->m->net;
    net->attentions = plan_take(p, g->n_features, sizeof *net->attentions);
    for (size_t i = 0; i < g->n_features && p->status == ST_OK; i++) {
        p->block = g->blocks[i];
        if (p->block->reads.n == 0) continue;
        size_t number = net->n_attentions++;
        net->attentions[number] = plan_attention_of(p, p->block, number);
    }
    p->n_early_nodes = p->n_nodes;
}

/* Calls the plan functions of the blocks that only[n_blocks] marks; NULL stands for all. */
static enum status plan_blocks(struct plan *p, const bool *only)
{
    const struct graph *g = p->m->graph;
    p->values = plan_scratch(p, g->n_blocks, sizeof *p->values);
    TRY(p->status);
    for (size_t i = g->n_features; i < g->n_blocks; i++) {
        const struct block *b = p->block = g->blocks[i];
        if (only != NULL && !only[i]) continue;
        if ((b->kind->flags & BLOCK_ALL_TASKS) && b != b->siblings[0]) continue;
        TRY(b->kind->plan(p, b));
        TRY(p->status);
    }
    p->block = NULL;
    return ST_OK;
}

/* Copies the gate outputs that must not be overwritten. A mixture of experts replaces its gate's output with the
 * softmax weights, which is safe only if the gate is a linear layer without other readers. */
static void separate_gates(struct plan *p)
{
    for (size_t i = 0; i < p->n_nodes && p->status == ST_OK; i++) {
        if (p->nodes[i].sort != NODE_MIX) continue;
        struct plan_piece gate = p->nodes[i].in[0];
        struct plan_node *maker = node_of(p, gate);
        bool is_linear = maker->sort == NODE_STACK && maker->stack.out > 0;
        if (is_linear && p->outputs[gate.output].n_reads == 1)
            maker->role = UNIT_GATE;
        else
            node_reread(p, i, 0, node_join(p, &gate, 1));
    }
}

static void schedule(struct plan *p)
{
    outputs_add_logits(p);
    outputs_add_retrieval(p);
    separate_gates(p);
    outputs_add_bias_tower(p);
    schedule_levels(p);
    sharing_find_tasks(p);
    if (model_has_surgery(p->m)) {
        sharing_add_forks(p);
        schedule_levels(p);
    }
    schedule_layer1(p);
}

/* Allocates the parameters that belong to no node of the net: the weights of the inputs that are added straight to
 * the logits, and the tasks' log variances for balancing by uncertainty. */
static void place_other_params(struct plan *p)
{
    const struct model *m = p->m;
    struct net *net = &p->m->net;
    if (m->n_direct > 0) {
        net->direct.ld = net_round(m->n_ranking, NET_PAD);
        net->direct.w = plan_params(p, net->direct.n * net->direct.ld);
    }
    net->log_variance = m->cfg.balance.kind == BALANCE_UNCERTAINTY ? plan_params(p, m->n_tasks) : NET_NONE;
}

static enum status find_meetings(struct plan *p)
{
    const struct rule_facts facts = {.has = {[TRAIT_SURGERY] = model_has_surgery(p->m),
                                             [TRAIT_COUPLED_TASKS] = sharing_couples_tasks(p->m->graph),
                                             [TRAIT_SEPARATE_TASKS] = !sharing_mark_meetings(p)}};
    return rules_check(RULES_COMPILING, NULL, &facts, p->err);
}

/* Refuses a model that is too wide for any machine, before the flow of gradients is worked out column by column. */
static enum status check_width(const struct plan *p)
{
    enum { MOST_COLUMNS = 1 << 26 };
    const struct net *net = &p->m->net;
    size_t columns = 0;
    for (size_t i = 0; i < net->n_buffers; i++) columns += net->buffers[i].width;
    if (columns <= MOST_COLUMNS) return ST_OK;
    error_set(p->err, ST_USAGE, "model: its layers have %zu values for each row, but the limit is %d", columns,
              MOST_COLUMNS);
    return error_hint(p->err, ST_USAGE, "use fewer or narrower layers");
}

static enum status make_net(struct plan *p)
{
    layout_net(p);
    TRY(p->status);
    TRY(check_width(p));
    place_other_params(p);
    TRY(find_meetings(p));
    flow_gradients(p);
    flow_dependencies(p);
    TRY(p->status);
    return tensors_build(p);
}

/* Makes the net unless planning has failed, and frees the plan. */
static enum status finish(struct plan *p, enum status st)
{
    if (st == ST_OK) st = make_net(p);
    arena_close(&p->scratch);
    mem_free(p->nodes);
    mem_free(p->outputs);
    mem_free(p->tensors);
    mem_free(p->matrices);
    return st;
}

enum status compile_model(struct model *m, struct error *err)
{
    struct plan p = {.m = m, .err = err};
    plan_attentions(&p);
    enum status st = plan_blocks(&p, NULL);
    if (st == ST_OK) schedule(&p);
    return finish(&p, st);
}

enum status compile_side(struct model *m, enum model_side side, struct error *err)
{
    struct plan p = {.m = m, .err = err};
    enum status st = plan_blocks(&p, m->graph->side_reads[side]);
    if (st == ST_OK) {
        outputs_add_side(&p, side);
        separate_gates(&p);
        schedule_levels(&p);
    }
    return finish(&p, st);
}
