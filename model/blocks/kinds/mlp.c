/* The kind mlp: a stack of dense layers. */
#include <assert.h>

#include "common/base/compiler.h"
#include "common/math/vec.h"
#include "model/blocks/graph.h"
#include "model/plan/plan.h"

enum mlp_last { LAST_LINEAR, LAST_SIGMOID };
enum mlp_init { MLP_GLOROT, MLP_ZERO, MLP_ONE, MLP_IDENTITY };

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
     .names = (const char *const[]){"glorot", "zero", "one", "identity", NULL},
     .help = "First weights of the layer `out`. With zero, a new residual block adds nothing and "
             "a new sigmoid gives 0.5. With one, its bias is 1 as well, so a new factor changes nothing. "
             "With identity, it copies its input, which must be as wide."},
};
static const struct option_group options = {ROWS(rows), .shared = &option_stack,
                                            .size = sizeof(struct mlp_options)};

static enum status check_identity(const struct shaping *s)
{
    const struct block *b = s->block;
    if (((const struct mlp_options *)s->options)->mlp.layers.n) {
        shape_fail(s, "`init: identity` needs a block without hidden layers");
        return error_hint(s->err, ST_USAGE, "give it `init: zero`, and add it to its input with a block of the kind add");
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

/* ---- last: sigmoid ---- */

static void sigmoid_forward(const struct op_run *r)
{
    const struct op_rows x = op_in(r, 0), y = op_out(r, 0);
    for (size_t i = 0; i < op_n_rows(r); i++) vec_sigmoid(x.width, x.act + i * x.ld, y.act + i * y.ld);
}

/* Only this op reads the layer, so it overwrites the gradient. */
VECTOR_CLONES
static void sigmoid_row_backward(size_t n, const float *restrict y, const float *restrict dy, float *restrict dx)
{
    for (size_t j = 0; j < n; j++) dx[j] = dy[j] * (y[j] * (1 - y[j]));
}

static void sigmoid_backward(const struct op_run *r)
{
    const struct op_rows x = op_in(r, 0), y = op_out(r, 0);
    assert(!x.add);
    for (size_t i = 0; i < op_n_rows(r); i++)
        sigmoid_row_backward(x.width, y.act + i * y.ld, y.grad + i * y.ld, x.grad + i * x.ld);
}

static void sigmoid_trace(const struct net_op *op, const struct op_trace *t)
{
    trace_out(t, op, 0, trace_step(t, STEP_SIGMOID, trace_in(t, op, 0), NULL));
}

static const struct op_kind op_sigmoid = {"sigmoid", sigmoid_forward, sigmoid_backward, NULL, sigmoid_trace};

/* ---- the plan ---- */

/* A base rate is a logit, which only a linear layer gives. */
static double first_bias(const struct plan *p, const struct block *b)
{
    const struct mlp_options *o = b->options;
    if (o->init == MLP_ONE) return 1;
    return o->out.n > 0 && o->last == LAST_LINEAR && o->init != MLP_IDENTITY ? plan_base(p, b) : 0;
}

static enum status plan(struct plan *p, const struct block *b)
{
    static const enum plan_start starts[] = {
        [MLP_GLOROT] = START_RANDOM, [MLP_ZERO] = START_ZERO, [MLP_ONE] = START_ZERO, [MLP_IDENTITY] = START_IDENTITY};
    const struct mlp_options *o = b->options;
    const struct plan_stack stack = {b->name, o->mlp, o->out.n, starts[o->init], first_bias(p, b)};
    struct plan_value y = plan_stack(p, &stack, plan_joined(p, &b->of));
    if (o->last == LAST_SIGMOID)
        y = plan_op(p, &(struct plan_op){.kind = &op_sigmoid, .in = &y, .n_in = 1, .widths = &y.width, .n_out = 1});
    return plan_give(p, b, y);
}

const struct block_kind block_mlp = {
    .name = "mlp",
    .help = "Dense layers over the inputs side by side. Its tensors are NAME/layerI/w and "
            "NAME/layerI/b; the first layer has a tensor NAME/layer0/w/FEATURE for each feature.",
    .example = "{name: hidden, mlp: {layers: [128, 64]}, of: \"*\"}",
    .options = &options,
    .flags = BLOCK_JOINS,
    .shape = shape,
    .plan = plan};
