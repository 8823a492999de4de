/* The kind gate: learned factors between 0 and 2 for the columns of a vector. It is the Gate NU of
 * PEPNet (Chang et al. 2023) and the feature selection of FinalMLP (Mao et al. 2023). */
#include "model/blocks/elementwise.h"
#include "model/blocks/graph.h"

struct gate_options {
    struct mlp_cfg mlp;
    struct block_list by;
    enum gate_start init;
    struct shape joined; /* computed: the shape of the inputs in `by`, side by side */
};

static const struct option rows[] = {
    {"by", INPUTS_AT(gate_options, by), .def_text = "the block's inputs", .flags = OPTION_NOT_EMPTY,
     .help = "The blocks and features from which the factors are computed."},
    GATE_START_ROW(gate_options, init),
};
static const struct option_group options = {ROWS(rows), .shared = &option_stack, .size = sizeof(struct gate_options)};

static enum status shape(struct shaping *s)
{
    struct gate_options *o = s->options;
    if (o->by.n > 0) TRY(shape_join(s, &o->by, &o->joined));
    s->block->shape = s->block->in;
    return ST_OK;
}

static enum status plan(struct plan *p, const struct block *b)
{
    const struct gate_options *o = b->options;
    const struct gate_plan gate = {b->name, o->mlp, o->init, FACTOR_BY_COLUMN};
    const struct plan_value x = plan_joined(p, &b->of);
    const struct plan_value by = o->by.n > 0 ? plan_joined_as(p, &o->by, &o->joined) : x;
    return plan_give(p, b, plan_gate(p, &gate, x, by));
}

const struct block_kind block_gate = {.name = "gate",
                                      .help =
                                          "Concatenates the inputs, and multiplies each column by its own factor: x "
                                          "* 2 sigmoid(mlp(by)). The value keeps the fields of the inputs. The "
                                          "tensors are named like those of an mlp.",
                                      .example = "{name: gated, gate: {by: [tab], layers: [64]}, of: x}",
                                      .options = &options,
                                      .flags = BLOCK_JOINS,
                                      .shape = shape,
                                      .plan = plan};
