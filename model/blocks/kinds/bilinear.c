/* The kind bilinear: a^T W b, with W made of `heads` blocks along its diagonal. It is the second-order
 * term of FinalMLP's fusion (Mao et al. 2023). */
#include "model/blocks/elementwise.h"
#include "model/blocks/graph.h"

struct bilinear_options {
    size_t heads;
};

static const struct option rows[] = {
    {"heads", OPTION_COUNT, .def = "1", .min = 1, .max = 256, AT(bilinear_options, heads),
     .help = "Both inputs are split into this many equal pieces. Piece h of one input "
             "is combined only with piece h of the other."},
};
static const struct option_group options = {ROWS(rows),
                                            .size = sizeof(struct bilinear_options)};

static enum status shape(struct shaping *s)
{
    const struct bilinear_options *o = s->options;
    for (size_t i = 0; i < 2; i++) {
        const struct block *in = s->block->of.v[i];
        if (!in->shape.is_open && in->shape.width % o->heads != 0)
            return shape_fail(
                s, "its %zu heads must divide the width of each input, but %s is %s",
                o->heads, in->name, shape_text(&in->shape).text);
    }
    return shape_set_vector(s, 1, false);
}

/* ---- a W of one head; the op's spec is the matrix ---- */

static void forward(const struct op_run *r)
{
    op_product(r, r->op->spec, op_n_rows(r), op_in(r, 0), op_out(r, 0));
}

static void backward(const struct op_run *r)
{
    op_product_backward(r, r->op->spec, op_n_rows(r), op_in(r, 0), op_out(r, 0));
}

static void parameter_sums(const struct op_run *r, struct sums *to)
{
    op_product_sums(r, r->op->spec, op_n_rows(r), op_in(r, 0), op_out(r, 0), to);
}

static void trace(const struct net_op *op, const struct op_trace *t)
{
    trace_out(t, op, 0, trace_product(t, op->spec, trace_in(t, op, 0)));
}

static const struct op_kind op_head = {"bilinear", forward, backward, parameter_sums,
                                       trace};

static enum status plan(struct plan *p, const struct block *b)
{
    const size_t heads = ((const struct bilinear_options *)b->options)->heads;
    const struct plan_value left = plan_of(p, b->of.v[0]), right = plan_of(p, b->of.v[1]);
    struct op_matrix *matrices = plan_take(p, heads, sizeof *matrices);
    struct plan_value *products = plan_take(p, heads, sizeof *products);
    TRY(plan_status(p));
    const size_t in = left.width / heads, out = right.width / heads;
    for (size_t h = 0; h < heads; h++) {
        matrices[h] = plan_matrix(p, in, out, 0);
        plan_matrix_tensors(p, &matrices[h], plan_text(p, "%s/head%zu", b->name, h));
        const struct plan_value piece = plan_slice(p, left, h * in, in);
        const struct plan_op op = {.kind = &op_head,
                                   .spec = &matrices[h],
                                   .in = &piece,
                                   .n_in = 1,
                                   .widths = &out,
                                   .n_out = 1};
        products[h] = plan_op(p, &op);
    }
    return plan_give(p, b, plan_dot(p, plan_concat(p, products, heads), right));
}

const struct block_kind block_bilinear = {
    .name = "bilinear",
    .help = "The sum over the heads of a_h W_h b_h, for two inputs a and b. The value "
            "has width 1, so it can be a term of a logit. Its tensors are NAME/headH/w.",
    .example = "{name: fused, bilinear: {heads: 2}, of: [user_id, video_id]}",
    .options = &options,
    .min_inputs = 2,
    .max_inputs = 2,
    .shape = shape,
    .plan = plan};
