/* The kind linear: logistic regression. */
#include "model/blocks/graph.h"

static enum status shape(struct shaping *s)
{
    const struct block *first = graph_first(s->graph, &block_linear);
    if (first->siblings != s->block->siblings)
        return shape_fail(s, "a model can have only one block of this kind, and '%s' is one", first->stem);
    return shape_set_vector(s, 1, false);
}

const struct block_kind block_linear = {
    .name = "linear",
    .help = "A weight for each id, level and number of its features, plus a bias, as a term of each "
            "task's logit. The rows of an id's own table are its weights, so no other block can "
            "read that table.",
    .example = "{name: lr, linear: [\"*\"], for: tasks}",
    .flags = BLOCK_JOINS | BLOCK_ALL_TASKS | BLOCK_OUTPUT_ONLY | BLOCK_OWN_WEIGHTS,
    .shape = shape};
