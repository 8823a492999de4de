/* The kind wide: the linear part of Wide & Deep, with tables of its own. */
#include "model/blocks/graph.h"
#include "model/plan/plan.h"

static enum status shape(struct shaping *s)
{
    const struct block *first = graph_first(s->graph, &block_wide);
    if (first->siblings != s->block->siblings)
        return shape_fail(s, "a model can have only one block of this kind, and '%s' is one", first->stem);
    return shape_set_vector(s, 1, false);
}

/* Adds nothing to the compiled network. The wide part's weights are added straight to the logits when the features
 * are gathered (model/layers/gather.h). */
static enum status plan(struct plan *p, UNUSED const struct block *b)
{
    return plan_status(p);
}

const struct block_kind block_wide = {.name = "wide",
                                      .help =
                                          "A linear term of each task's logit, with one weight for each id, one-hot "
                                          "level and numeric input. The weights of ids are the tables wide/TABLE. "
                                          "model.wide.optimizer trains all of them.",
                                      .example = "{name: wide, wide: [\"*\"], for: tasks}",
                                      .flags = BLOCK_JOINS | BLOCK_ALL_TASKS | BLOCK_OUTPUT_ONLY | BLOCK_WIDE_WEIGHTS,
                                      .shape = shape,
                                      .plan = plan};
