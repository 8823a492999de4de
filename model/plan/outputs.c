/* Plans the tasks' logits, and the bias tower (model/train/bias_tower.h) that training adds to them.
 *
 * The loss overwrites a logit's gradient, and linear terms and the bias tower are added to the logit in place. So
 * each logit needs a column that nothing else reads. If the graph does not leave the logits in such columns, an
 * extra op sums the terms of all tasks into a new buffer. */
#include "model/blocks/graph.h"
#include "model/ops/own_ops.h"
#include "model/plan/compile.h"

/* The terms of all logits, in order of task. */
struct terms {
    struct plan_piece *piece;
    size_t *task, n;
};

static struct terms list_terms(struct plan *p)
{
    const struct graph *g = p->m->graph;
    size_t most = 0;
    for (size_t k = 0; k < g->n_tasks; k++) most += g->tasks[k].output.n + 1;
    struct terms t = {plan_scratch(p, most, sizeof *t.piece), plan_take(p, most, sizeof *t.task), 0};
    for (size_t k = 0; k < g->n_tasks && p->status == ST_OK; k++)
        for (size_t i = 0; i <= g->tasks[k].output.n; i++) {
            struct plan_value v = i < g->tasks[k].output.n ? plan_of(p, g->tasks[k].output.v[i]) : own_term_take(p, k);
            if (v.width == 0) continue;
            t.piece[t.n] = node_source(p, v);
            t.task[t.n++] = k;
        }
    return t;
}

/* Whether a node's output columns can serve as a task's logit without a copy. Linear terms and the bias tower are
 * added to a logit in place, so nothing else may need the original value. A tower's last layer qualifies, as its
 * backward pass does not read its output. Any other op's backward pass may, so an op qualifies only if the model
 * adds no such terms. */
static bool can_be_logit(const struct plan *p, struct plan_piece piece)
{
    const struct plan_node *node = node_of(p, piece);
    bool is_added_to = p->m->n_direct > 0 || p->m->n_bias_inputs > 0;
    if (piece.stops || p->outputs[piece.output].n_reads > 0) return false;
    if (node->sort == NODE_STACK) return node->role == UNIT_TOWER;
    return node->sort == NODE_OP && !is_added_to;
}

/* Whether the logits of two tasks' towers will be neighbouring columns in memory. They will if both towers have
 * several layers, since those write into one buffer. Two towers of one layer qualify if they are consecutive nodes
 * with the same input, and so are fused into one matrix. */
static bool are_side_by_side(const struct plan_node *a, const struct plan_node *b)
{
    if (stack_n_layers(&a->stack) > 1) return stack_n_layers(&b->stack) > 1;
    return stack_n_layers(&b->stack) == 1 && b == a + 1 && pieces_are_equal(a->in[0], b->in[0]);
}

static bool need_no_sum(const struct plan *p, const struct terms *t)
{
    if (t->n != p->m->n_ranking) return false;
    for (size_t k = 0; k < t->n; k++) {
        if (t->task[k] != k || !can_be_logit(p, t->piece[k])) return false;
        for (size_t j = 0; j < k; j++)
            if (pieces_are_equal(t->piece[j], t->piece[k])) return false;
    }
    /* A wide or linear block that adds directly to the logits updates all tasks in one pass. So if the model has
     * one, the tasks' logits must be adjacent columns. */
    if (p->m->n_direct == 0) return true;
    for (size_t k = 1; k < t->n; k++)
        if (!are_side_by_side(node_of(p, t->piece[k - 1]), node_of(p, t->piece[k]))) return false;
    return true;
}

static void add_sum(struct plan *p, const struct terms *t)
{
    const struct plan_node sum = {.sort = NODE_OP,
                                  .name = "logits",
                                  .task = NET_NONE,
                                  .in = t->piece,
                                  .n_in = t->n,
                                  .in_task = t->task,
                                  .n_out = 1,
                                  .kind = &op_logits,
                                  .spec = t->task};
    struct plan_piece all = node_piece(p, node_add(p, sum, &p->m->n_ranking), 0);
    for (size_t k = 0; k < p->m->n_ranking; k++)
        p->logits[k] = (struct plan_piece){.input = NET_NONE, .output = all.output, .col = k, .width = 1};
}

void outputs_add_logits(struct plan *p)
{
    p->logits = plan_scratch(p, p->m->n_tasks, sizeof *p->logits);
    const struct terms t = list_terms(p);
    if (p->status != ST_OK) return;
    if (!need_no_sum(p, &t)) {
        add_sum(p, &t);
        return;
    }
    for (size_t k = 0; k < t.n; k++) {
        struct plan_node *node = node_of(p, t.piece[k]);
        p->logits[k] = t.piece[k];
        node->is_logit = node->sort == NODE_STACK;
        node->logit = k;
    }
}

/* ---- the retrieval task ---- */

/* Returns the columns of block b's output for use by the retrieval softmax, and counts the softmax as one more
 * reader of them. */
static struct plan_piece softmax_input(struct plan *p, const struct block *b)
{
    const struct plan_piece piece = node_source(p, plan_of(p, b));
    if (p->status == ST_OK) p->outputs[piece.output].n_reads++;
    return piece;
}

/* Plans the logits of the retrieval tasks. No linear term or bias tower is added to them, so the columns that their
 * blocks output serve without a copy. */
void outputs_add_retrieval(struct plan *p)
{
    const struct graph *g = p->m->graph;
    if (g->n_outputs == g->n_tasks) return;
    for (size_t k = g->n_tasks; k < g->n_outputs && p->status == ST_OK; k++)
        p->logits[k] = node_source(p, plan_of(p, g->tasks[k].output.v[0]));
    if (p->status == ST_OK) outputs_add_side(p, SIDE_USER);
}

void outputs_add_side(struct plan *p, enum model_side side)
{
    const struct graph *g = p->m->graph;
    const size_t n = p->m->net.n_retrieval = g->n_outputs - g->n_tasks;
    p->retrieval = plan_scratch(p, n, sizeof *p->retrieval);
    for (size_t t = 0; t < n && p->status == ST_OK; t++) {
        const struct graph_retrieval *score = &g->retrieval[t];
        struct plan_retrieval *to = &p->retrieval[t];
        bool is_shared = side == SIDE_ITEM && t > 0;
        to->vector = is_shared ? p->retrieval[0].vector : softmax_input(p, score->vector[side]);
        if (side == SIDE_ITEM && score->bias != NULL) to->item_bias = softmax_input(p, score->bias);
        if (side == SIDE_ITEM && t == 0 && g->popularity != NULL) to->popularity = softmax_input(p, g->popularity);
    }
}

/* ---- the bias tower ---- */

/* Returns the inputs of the bias tower. No block of the graph reads them, so the tower gathers them itself. */
static struct plan_value bias_inputs(struct plan *p)
{
    const struct model *m = p->m;
    struct plan_field *fields = plan_scratch(p, m->n_bias_inputs, sizeof *fields);
    size_t width = 0;
    for (size_t i = 0; fields != NULL && i < m->n_bias_inputs; width += fields[i++].width)
        fields[i] = (struct plan_field){m->bias_inputs[i].name, width, m->bias_inputs[i].width, m->n_inputs + i};
    const struct plan_node part = {.sort = NODE_PART, .task = NET_NONE, .n_out = 1, .is_bias = true};
    struct plan_value v = value_of_piece(p, node_piece(p, node_add(p, part, &width), 0), "bias");
    v.fields = fields;
    v.n_fields = m->n_bias_inputs;
    return plan_stop_gradient(p, v);
}

void outputs_add_bias_tower(struct plan *p)
{
    const struct model *m = p->m;
    if (m->n_bias_inputs == 0) return;
    p->bias_outputs = plan_scratch(p, m->n_ranking, sizeof *p->bias_outputs);
    const struct plan_value in = bias_inputs(p);
    for (size_t k = 0; k < m->n_ranking; k++) {
        /* The bias tower's hidden layers use tanh. Its inputs take few values, such as positions, and all ReLUs
         * might be inactive for one value, which would then never be learnt. The last layer starts at 0, so adding a
         * new tower changes no prediction. */
        const struct plan_stack tower = {.name = plan_text(p, "bias/%s", m->tasks[k].name),
                                         .hidden = {.layers = m->cfg.bias_tower.layers, .activation = ACT_TANH},
                                         .out = 1,
                                         .start = START_ZERO};
        struct plan_value out = plan_stack(p, &tower, in);
        if (p->status != ST_OK) return;
        p->bias_outputs[k] = out.pieces[0].output;
        node_of(p, out.pieces[0])->is_bias = true;
        node_of(p, out.pieces[0])->task = k;
    }
}
