/* The kind linear: logistic regression. */
#include "model/blocks/graph.h"
#include "model/plan/plan.h"

static enum status shape(struct shaping *s)
{
    const struct block *first = graph_first(s->graph, &block_linear);
    if (first->siblings != s->block->siblings)
        return shape_fail(s, "a model can have only one block of this kind, and '%s' is one", first->stem);
    return shape_set_vector(s, 1, false);
}

/* Plans the block. The weights of its ids are added directly to the logits (model/layers/gather.h), and numeric and
 * one-hot features go through one layer. */
static enum status plan(struct plan *p, const struct block *b)
{
    const struct model *m = plan_model(p);
    struct plan_value *numbers = plan_take(p, b->of.n, sizeof *numbers);
    size_t n = 0;
    if (numbers == NULL) return plan_status(p);
    for (size_t i = 0; i < b->of.n; i++)
        if (m->graph->features[b->of.v[i]->index].kind != FEATURE_ID) numbers[n++] = plan_of(p, b->of.v[i]);
    const struct plan_value in = plan_concat(p, numbers, n);
    for (size_t k = 0; k < m->n_ranking; k++) {
        const struct block *own = b->siblings[k];
        const struct plan_stack layer = {.name = own->name, .out = 1, .start = START_ZERO, .bias = plan_base(p, own)};
        TRY(plan_give(p, own, plan_stack(p, &layer, in)));
    }
    return ST_OK;
}

const struct block_kind block_linear = {
    .name = "linear",
    .help = "A linear term of each task's logit, with a bias and one weight for each id, "
            "one-hot level and numeric input. An id feature stores these weights in its "
            "own table in place of embeddings, so no other block can read that table.",
    .example = "{name: lr, linear: [\"*\"], for: tasks}",
    .flags = BLOCK_JOINS | BLOCK_ALL_TASKS | BLOCK_OUTPUT_ONLY | BLOCK_OWN_WEIGHTS,
    .shape = shape,
    .plan = plan};
