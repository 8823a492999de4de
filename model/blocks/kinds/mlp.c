/* The kind mlp: a stack of dense layers. */
#include "model/blocks/elementwise.h"
#include "model/blocks/graph.h"

enum mlp_last { LAST_LINEAR, LAST_SIGMOID };
enum mlp_init { MLP_GLOROT, MLP_ZERO, MLP_ONE, MLP_IDENTITY, MLP_SUM, MLP_PROJECTION };

struct mlp_options {
    struct mlp_cfg mlp;
    struct block_width out;
    enum mlp_last last;
    enum mlp_init init;
};

static const struct option rows[] = {
    {"out", WIDTH_AT(mlp_options, out), .def_text = "none: the last hidden layer is the value",
     .help = "Width of a last layer without activation, norm or dropout: a number, "
             "or `like NAME` for the width and the fields of a block or feature."},
    {"last", OPTION_ENUM, .def = "linear", AT(mlp_options, last),
     .names = (const char *const[]){"linear", "sigmoid", NULL}, .help = "Activation of the layer `out`."},
    {"init", OPTION_ENUM, .def = "glorot", AT(mlp_options, init),
     .names = (const char *const[]){"glorot", "zero", "one", "identity", "sum", "projection", NULL},
     .help = "Initial weights of the layer `out`. zero: all are 0, so a new residual "
             "block adds nothing and a new sigmoid gives 0.5. one: the weights are 0 "
             "and the bias is 1, so multiplying by this block changes nothing. "
             "identity: the layer copies its input, which must have the same width. "
             "sum: all are 1, so the layer adds up its inputs, and they have no weight "
             "decay. A hot start that adds such a term to a trained logit starts it at 0. "
             "projection: random like glorot, but the same in all such layers of one shape, so two "
             "blocks that begin with it roughly keep the cosine of their inputs."},
};
static const struct option_group options = {ROWS(rows), .shared = &option_stack, .size = sizeof(struct mlp_options)};

const struct mlp_cfg *graph_hidden_layers(const struct block *b)
{
    return b->kind == &block_mlp ? &((const struct mlp_options *)b->options)->mlp : NULL;
}

bool graph_starts_at_zero(const struct block *b)
{
    const struct mlp_options *o = b->options;
    return b->kind == &block_mlp && o->init == MLP_ZERO && o->last == LAST_LINEAR && b->base_task == BLOCK_NONE;
}

bool graph_starts_as_sum(const struct block *b)
{
    const struct mlp_options *o = b->options;
    return b->kind == &block_mlp && o->init == MLP_SUM;
}

static enum status check_identity(const struct shaping *s)
{
    const struct block *b = s->block;
    if (((const struct mlp_options *)s->options)->mlp.layers.n) {
        shape_fail(s, "`init: identity` needs a block without hidden layers");
        return error_hint(s->err, ST_USAGE,
                          "give it `init: zero`, and add it to its input with a block of the kind add");
    }
    if (shape_widths_fit(&b->in, &b->shape)) return ST_OK;
    return shape_fail(s, "`init: identity` needs an output as wide as the input, but they are %s and %s",
                      shape_text(&b->shape).text, shape_text(&b->in).text);
}

static enum status shape(struct shaping *s)
{
    const struct mlp_options *o = s->options;
    const struct sizes_cfg *layers = &o->mlp.layers;
    if (o->out.n) {
        TRY(shape_set_width(s, &o->out));
        return o->init == MLP_IDENTITY ? check_identity(s) : ST_OK;
    }
    if (!layers->n) return shape_fail(s, "it needs `layers` or `out`");
    if (o->last != LAST_LINEAR || o->init != MLP_GLOROT)
        return shape_fail(s, "`last` and `init` describe the layer `out`, which is not given");
    return shape_set_vector(s, layers->v[layers->n - 1], false);
}

/* Returns the initial value of the last layer's bias. It starts at a task's base rate only if the layer is linear,
 * since that value is a logit. */
static double first_bias(const struct plan *p, const struct block *b)
{
    const struct mlp_options *o = b->options;
    if (o->init == MLP_ONE) return 1;
    return o->out.n > 0 && o->last == LAST_LINEAR && o->init != MLP_IDENTITY ? plan_base(p, b) : 0;
}

static enum status plan(struct plan *p, const struct block *b)
{
    static const enum plan_start starts[] = {
        [MLP_GLOROT] = START_RANDOM,     [MLP_ZERO] = START_ZERO, [MLP_ONE] = START_ZERO,
        [MLP_IDENTITY] = START_IDENTITY, [MLP_SUM] = START_SUM,   [MLP_PROJECTION] = START_PROJECTION};
    const struct mlp_options *o = b->options;
    const struct plan_stack stack = {b->name, o->mlp, o->out.n, starts[o->init], first_bias(p, b)};
    struct plan_value y = plan_stack(p, &stack, plan_joined(p, &b->of));
    if (o->last == LAST_SIGMOID) y = plan_function(p, COLUMN_SIGMOID, y);
    return plan_give(p, b, y);
}

const struct block_kind block_mlp = {.name = "mlp",
                                     .help =
                                         "Dense layers over the concatenated inputs. Its tensors are NAME/layerI/w and "
                                         "NAME/layerI/b; the first layer has a tensor NAME/layer0/w/FEATURE for each "
                                         "feature.",
                                     .example = "{name: hidden, mlp: {layers: [128, 64]}, of: \"*\"}",
                                     .options = &options,
                                     .flags = BLOCK_JOINS,
                                     .shape = shape,
                                     .plan = plan};
