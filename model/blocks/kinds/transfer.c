/* The kind transfer: AITM's attention along a funnel. */
#include "model/blocks/graph.h"

struct transfer_options {
    double constraint;
    bool stop_gradient;
};

static const struct option rows[] = {
    {"constraint", OPTION_REAL, .def = "0.6", .min = 0, .max = 1e6, AT(transfer_options, constraint),
     .help = "Weight of the loss on a step whose probability exceeds that of the step before."},
    {"stop_gradient", OPTION_BOOL, .def = "false", AT(transfer_options, stop_gradient),
     .help = "Stops gradients from flowing back through what a step hands on."},
};
static const struct option_group options = {ROWS(rows), .size = sizeof(struct transfer_options)};

static enum status shape(struct shaping *s)
{
    const struct sizes_cfg *steps = &s->graph->steps;
    const struct block *block = s->block, *input = block->of.v[0];
    if (steps->n < 2) return shape_fail(s, "it needs model.funnel");
    for (size_t i = 1; i < steps->n; i++)
        if (steps->v[i] == block->task)
            TRY(shape_need_same_width(s, block->siblings[steps->v[0]]->of.v[0], input));
    s->graph->funnel_constraint = ((const struct transfer_options *)s->options)->constraint;
    return shape_set_vector(s, input->shape.width, input->shape.is_open);
}

const struct block_kind block_transfer = {
    .name = "transfer",
    .help = "Each later step of model.funnel mixes its input, by attention, with what the step "
            "before hands on (AITM). The steps' inputs must have one width. The input of any other "
            "task passes through.",
    .example = "{name: informed, transfer: {}, of: hidden, for: tasks}",
    .options = &options,
    .max_inputs = 1,
    .flags = BLOCK_ALL_TASKS | BLOCK_COUPLES_TASKS,
    .shape = shape};
