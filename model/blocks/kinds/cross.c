/* The kind cross: the cross layers of DCN-v2. */
#include "model/blocks/graph.h"

struct cross_options {
    size_t layers, rank;
    const char *prefix; /* of its tensors; NULL: the block's name */
};

static const struct option rows[] = {
    {"layers", OPTION_COUNT, .def = "1", .min = 1, .max = 64, .unit = "layers",
     AT(cross_options, layers), .help = "Number of stacked cross layers."},
    {"rank", OPTION_COUNT, .def = "0", .min = 0, .max = 65536, .unit = "units",
     AT(cross_options, rank),
     .help = "Rank of each layer's low-rank factorisation. 0: a full matrix."},
    {"prefix", OPTION_STRING, .def_text = "the block's name", AT(cross_options, prefix),
     .flags = OPTION_IDENTIFIER, .help = "What the names of its tensors begin with."},
};
static const struct option_group options = {ROWS(rows), .size = sizeof(struct cross_options)};

static enum status shape(struct shaping *s)
{
    s->block->shape = s->block->in;
    return ST_OK;
}

const struct block_kind block_cross = {
    .name = "cross",
    .help = "Cross layers of DCN-v2 over the inputs side by side: x' = x0 * (x W + b) + x. The "
            "value has the fields of the inputs.",
    .example = "{name: crossed, cross: {layers: 2, rank: 32}, of: \"*\"}",
    .options = &options,
    .flags = BLOCK_JOINS,
    .shape = shape};
