/* The kind joint: ESMM's joint logits from conditional ones. */
#include "model/blocks/graph.h"

static enum status shape(struct shaping *s)
{
    if (s->graph->steps.n < 2) return shape_fail(s, "it needs model.funnel");
    TRY(shape_need_width(s, s->block->of.v[0], 1));
    return shape_set_vector(s, 1, false);
}

const struct block_kind block_joint = {
    .name = "joint",
    .help = "Takes each task's input as the logit of its step of model.funnel given the step "
            "before, and gives the logit of the product of these probabilities (ESMM). The logit "
            "of any other task passes through.",
    .example = "{name: joint, joint: [logit], for: tasks}",
    .max_inputs = 1,
    .flags = BLOCK_ALL_TASKS | BLOCK_PASSES_BASE | BLOCK_COUPLES_TASKS,
    .shape = shape};
