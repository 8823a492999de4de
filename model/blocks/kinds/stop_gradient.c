/* The block kind stop_gradient. It outputs its input unchanged, but passes no gradient back to it. */
#include "model/blocks/graph.h"
#include "model/plan/plan.h"

static enum status shape(struct shaping *s)
{
    s->block->shape = s->block->in;
    return ST_OK;
}

static enum status plan(struct plan *p, const struct block *b)
{
    return plan_give(p, b, plan_stop_gradient(p, plan_joined(p, &b->of)));
}

const struct block_kind block_stop_gradient = {
    .name = "stop_gradient",
    .help = "Concatenates the inputs. No gradient flows back through this block, so "
            "the blocks that read it do not train the embeddings and blocks before it.",
    .example = "{name: fixed, stop_gradient: [x]}",
    .flags = BLOCK_JOINS,
    .shape = shape,
    .plan = plan};
