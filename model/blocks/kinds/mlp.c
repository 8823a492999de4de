/* The kind mlp: a stack of dense layers. */
#include "model/blocks/graph.h"

enum mlp_last { LAST_LINEAR, LAST_SIGMOID };
enum mlp_init { MLP_GLOROT, MLP_ZERO };

struct mlp_options {
    struct mlp_cfg mlp;
    struct block_width out;
    enum mlp_last last;
    enum mlp_init init;
};

static const struct option rows[] = {
    {"out", WIDTH_AT(mlp_options, out), .def_text = "none: the last hidden layer is the value",
     .help = "Width of a last layer without activation, norm or dropout: a number, or `like NAME` "
             "for the width and the fields of a block or feature."},
    {"last", OPTION_ENUM, .def = "linear", AT(mlp_options, last),
     .names = (const char *const[]){"linear", "sigmoid", NULL},
     .help = "Function of the layer `out`."},
    {"init", OPTION_ENUM, .def = "glorot", AT(mlp_options, init),
     .names = (const char *const[]){"glorot", "zero", NULL},
     .help = "First weights of the layer `out`. With zero, a new residual block adds nothing and "
             "a new sigmoid gives 0.5."},
};
static const struct option_group options = {ROWS(rows), .shared = &option_stack,
                                            .size = sizeof(struct mlp_options)};

static enum status shape(struct shaping *s)
{
    const struct mlp_options *o = s->options;
    const struct sizes_cfg *layers = &o->mlp.layers;
    if (o->out.n) return shape_set_width(s, &o->out);
    if (!layers->n) return shape_fail(s, "it needs `layers` or `out`");
    if (o->last != LAST_LINEAR || o->init != MLP_GLOROT)
        return shape_fail(s, "`last` and `init` describe the layer `out`, which is not given");
    return shape_set_vector(s, layers->v[layers->n - 1], false);
}

const struct block_kind block_mlp = {
    .name = "mlp",
    .help = "Dense layers over the inputs side by side. Its tensors are NAME/layerI/w and "
            "NAME/layerI/b; the first layer has a tensor NAME/layer0/w/FEATURE for each feature.",
    .example = "{name: hidden, mlp: {layers: [128, 64]}, of: \"*\"}",
    .options = &options,
    .flags = BLOCK_JOINS,
    .shape = shape};
