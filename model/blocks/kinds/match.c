/* The kind match: the cosine of a user's and an item's vector. */
#include "model/blocks/graph.h"

struct match_options {
    double temperature;
};

static const struct option rows[] = {
    {"temperature", OPTION_REAL, .def = "0.1", .min = 0, .max = 1e3, .flags = OPTION_ABOVE_MIN,
     AT(match_options, temperature), .help = "What the cosine is divided by."},
};
static const struct option_group options = {ROWS(rows), .size = sizeof(struct match_options)};

static enum status shape(struct shaping *s)
{
    const struct block *const *of = s->block->of.v;
    TRY(shape_need_same_width(s, of[0], of[1]));
    TRY(shape_need_same_width(s, s->block->siblings[0]->of.v[0], of[0]));
    return shape_set_vector(s, 1, false);
}

const struct block_kind block_match = {
    .name = "match",
    .help = "The cosine of two vectors, the user's and then the item's, divided by a temperature, "
            "plus the bias NAME/TASK/b. If it is the only output, and no feature is on both sides, "
            "the model can give these vectors for retrieval.",
    .example = "{name: score, match: {temperature: 0.1}, of: [user, item], for: tasks}",
    .options = &options,
    .min_inputs = 2,
    .max_inputs = 2,
    .flags = BLOCK_ALL_TASKS,
    .shape = shape};
