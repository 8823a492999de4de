/* Plans the term that a task's own embeddings add to its logit (tasks.TASK.own_dim).
 *
 * Their rows start at 0, and so does the term. With own_dim 1, the term is the sum of the ids' weights, with a
 * learnt factor for each feature. Wider embeddings go through a hidden layer, since a linear one would reduce each
 * to a single weight again. Its activation is silu, because relu has no slope at the initial 0. */
#include "model/ops/own_ops.h"
#include "model/plan/compile.h"

enum { HIDDEN_UNITS = 32 };

/* Returns the concatenation of a task's private embeddings (tasks.TASK.own_dim). Each slice is named after the
 * feature that it embeds. A hot start matches a layer's weights to features by these names. */
static struct plan_value own_inputs(struct plan *p, size_t task)
{
    const struct model *m = p->m;
    struct plan_value v = {0};
    size_t n = 0;
    for (const struct model_input *in = m->inputs; in < m->inputs + m->n_inputs; in++)
        n += in->own_feature != NULL && in->own_task == task;
    struct plan_field *fields = plan_scratch(p, n, sizeof *fields);
    struct plan_piece *pieces = plan_scratch(p, n, sizeof *pieces);
    if (p->status != ST_OK) return v;
    for (const size_t *input = m->by_name; v.n_fields < n; input++) {
        const struct model_input *in = &m->inputs[*input];
        if (in->own_feature == NULL || in->own_task != task) continue;
        const size_t feature = model_find_input(m, in->own_feature);
        assert(feature < m->n_inputs);
        fields[v.n_fields++] = (struct plan_field){in->own_feature, v.width, in->width, feature};
        pieces[v.n_pieces++] = (struct plan_piece){.input = *input, .output = NET_NONE, .width = in->width};
        v.width += in->width;
    }
    v.fields = fields;
    v.pieces = pieces;
    return v;
}

struct plan_value own_term_take(struct plan *p, size_t task)
{
    if (p->has_own_term == NULL) p->has_own_term = plan_scratch(p, p->m->n_ranking, sizeof *p->has_own_term);
    if (p->status != ST_OK || p->has_own_term[task]) return (struct plan_value){0};
    p->has_own_term[task] = true;
    const struct plan_value in = own_inputs(p, task);
    size_t *units = plan_take(p, 1, sizeof *units);
    if (in.width == 0 || units == NULL) return (struct plan_value){0};
    *units = HIDDEN_UNITS;
    struct plan_stack stack = {.name = plan_text(p, MODEL_OWN_PREFIX "%s", p->m->tasks[task].name), .out = 1};
    if (in.width == in.n_fields)
        stack.start = START_EVEN;
    else
        stack.hidden = (struct mlp_cfg){.layers = {units, 1}, .activation = ACT_SILU};
    const struct plan_value term = plan_stack(p, &stack, in);
    if (p->status != ST_OK) return (struct plan_value){0};
    node_of(p, term.pieces[0])->task = task;
    node_of(p, term.pieces[0])->block = NULL;
    return term;
}

struct plan_value plan_add_own_term(struct plan *p, size_t task, struct plan_value logit)
{
    static const size_t columns[] = {0, 0};
    const struct plan_value terms[] = {logit, own_term_take(p, task)};
    assert(p->status != ST_OK || logit.width == 1);
    if (terms[1].width == 0) return logit;
    return plan_op(p, &(struct plan_op){&op_logits, columns, NULL, terms, 2, &logit.width, 1, false});
}
