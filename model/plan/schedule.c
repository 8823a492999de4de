/* Decides when each node of a net runs, and which list of features the model's first layer (layer1.h) reads. */
#include <stdlib.h>

#include "common/base/order.h"
#include "model/plan/compile.h"

/* ---- levels ---- */

/* Returns the first level (stage) of the net in which the node `reader` can use the output of `maker`. A level runs
 * its dense layers, then its mixtures of experts, then its ops one by one, so some readers fit into their maker's
 * level. An op that reads a mixture still goes into the next level. The gradients of a level's mixtures are then
 * complete before its backward pass begins. */
static size_t earliest_level(const struct plan_node *reader, const struct plan_node *maker)
{
    if (maker->sort == NODE_PART) return 0;
    bool after_stack = maker->sort == NODE_STACK && reader->sort != NODE_STACK;
    bool both_ops = maker->sort == NODE_OP && reader->sort == NODE_OP;
    return after_stack || both_ops ? maker->level : maker->level + 1;
}

/* Assigns node i to a level (a stage of the forward pass), after recursively assigning its inputs. The recursion is
 * never deep, because the nodes are listed after their inputs, except for a few that the compiler has inserted. */
// NOLINTNEXTLINE(misc-no-recursion)
static void visit(struct plan *p, size_t i, size_t *n_ordered)
{
    struct plan_node *node = &p->nodes[i];
    if (node->level != NET_NONE) return;
    node->level = i < p->n_early_nodes ? 0 : net_early_levels(&p->m->net);
    if (node->sort != NODE_PART)
        for (size_t j = 0; j < node->n_in; j++) {
            visit(p, p->outputs[node->in[j].output].node, n_ordered);
            size_t level = earliest_level(node, node_of(p, node->in[j]));
            if (level > node->level) node->level = level;
        }
    p->order[(*n_ordered)++] = i;
}

/* Schedules each node into the earliest possible level of the net, so all stacks of dense layers that read one value
 * share a level. */
void schedule_levels(struct plan *p)
{
    size_t n_ordered = 0, last = 0;
    p->order = plan_scratch(p, p->n_nodes, sizeof *p->order);
    if (p->order == NULL) return;
    for (size_t i = 0; i < p->n_nodes; i++) p->nodes[i].level = NET_NONE;
    for (size_t i = 0; i < p->n_nodes; i++) {
        visit(p, i, &n_ordered);
        if (p->nodes[i].level > last) last = p->nodes[i].level;
    }
    p->m->net.n_levels = last + 1;
    for (size_t i = 0; i < p->n_nodes; i++)
        if (p->nodes[i].is_bias) p->nodes[i].level = last + 1;
}

/* ---- layer 1 ---- */

/* Whether a node's first dense layer can be merged into the model's fused first layer (layer1.h), one matrix product
 * that serves several nodes. The node's input must consist of whole features and nothing else, so that the fused
 * layer can reorder them and find each one's weights by name. No feature may be behind a stop_gradient, because the
 * fused layer sends gradients to all of them. */
static bool can_read_x(const struct plan *p, const struct plan_node *node)
{
    if (node->sort != NODE_STACK || node->is_bias) return false;
    const struct plan_node *part = node_of(p, node->in[0]);
    if (part->items.max_len > 0) return false;
    if (part->sort != NODE_PART || node->source.n_fields != part->n_in) return false;
    for (size_t i = 0; i < part->n_in; i++) {
        const struct plan_field *field = &node->source.fields[i];
        if (part->in[i].stops || field->input != part->in[i].input || field->width != part->in[i].width) return false;
    }
    return true;
}

static bool repeats_a_feature(const struct plan_node *part)
{
    for (size_t i = 0; i < part->n_in; i++)
        for (size_t j = 0; j < i; j++)
            if (part->in[i].input == part->in[j].input) return true;
    return false;
}

/* Chooses the input of the model's fused first layer. Of the nodes that gather features, it returns the one whose
 * readers have the most weights in their first dense layers, or NULL if none suits. */
static const struct plan_node *best_part(struct plan *p)
{
    uint64_t *weights = plan_scratch(p, p->n_nodes, sizeof *weights);
    size_t best = NET_NONE;
    if (weights == NULL) return NULL;
    for (const struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++)
        if (can_read_x(p, node))
            weights[p->outputs[node->in[0].output].node] += (node->in[0].width + 1) * stack_width(&node->stack, 0);
    for (size_t i = 0; i < p->n_nodes; i++) {
        uint64_t so_far = best != NET_NONE ? weights[best] : 0;
        if (weights[i] > so_far && !repeats_a_feature(&p->nodes[i])) best = i;
    }
    return best != NET_NONE ? &p->nodes[best] : NULL;
}

/* Assigns each feature its columns in x, the input of the first layer. The features are put in the order of the
 * configuration, because a batch has that order too, so adjacent numeric features can be copied at once. They are
 * not reordered if other nodes read the same concatenation. */
static void place_x(struct plan *p, const struct plan_node *part)
{
    struct model *m = p->m;
    m->n_x_inputs = part->n_in;
    for (size_t i = 0; i < part->n_in; i++) m->x_inputs[i] = part->in[i].input;
    if (p->outputs[part->first_out].n_reads == 0) qsort(m->x_inputs, m->n_x_inputs, sizeof *m->x_inputs, order_sizes);
    for (size_t i = 0; i < m->n_x_inputs; i++) {
        m->x_offset[m->x_inputs[i]] = m->n_x;
        m->n_x += m->inputs[m->x_inputs[i]].width;
    }
}

/* Chooses the dense layers that are fused into the model's first layer (layer1.h). In a two-tower model each tower
 * must run alone for its vectors, so neither is chosen. */
void schedule_layer1(struct plan *p)
{
    const struct plan_node *part = p->m->net.vectors.width == 0 ? best_part(p) : NULL;
    if (part == NULL) return;
    for (struct plan_node *node = p->nodes; node < p->nodes + p->n_nodes; node++) {
        node->reads_x = can_read_x(p, node) && node_of(p, node->in[0]) == part;
        p->outputs[part->first_out].n_reads -= node->reads_x;
    }
    place_x(p, part);
}
