/* The kind pairs: the dot product of every pair of fields, which is the interaction of DLRM (Naumov et
 * al. 2019). The pair (i, j) with j < i is column i (i - 1) / 2 + j. */
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/vec_sums.h"
#include "model/blocks/graph.h"
#include "model/plan/plan.h"

enum { MOST_FIELDS = 362 }; /* whose pairs are as many as the units of the widest layer */

static size_t count_pairs(size_t n_fields)
{
    return n_fields * (n_fields - 1) / 2;
}

static bool are_embeddings(const struct graph *g, const struct shape *in)
{
    for (const struct shape_field *f = in->fields; f < in->fields + in->n_fields; f++)
        if (f->feature == BLOCK_NONE || g->features[f->feature].kind != FEATURE_ID)
            return false;
    return true;
}

static enum status shape(struct shaping *s)
{
    const struct shape *in = &s->block->in;
    if (in->n_fields < 2 || in->n_fields > MOST_FIELDS)
        return shape_fail(s, "it needs 2 to %d fields, but its input is %s", MOST_FIELDS,
                          shape_text(in).text);
    const bool may_differ = are_embeddings(s->graph, in);
    const struct shape_field *first = &in->fields[0];
    for (const struct shape_field *f = first; f < in->fields + in->n_fields; f++) {
        if (f->is_open)
            shape_fail(
                s,
                "it needs fields of one width, but the width of %s depends on the data",
                f->name);
        else if (f->width != first->width && !may_differ)
            shape_fail(s, "it needs fields of one width, but %s is [%zu] and %s is [%zu]",
                       first->name, first->width, f->name, f->width);
        else
            continue;
        return error_hint(s->err, ST_USAGE,
                          "give the tables one dim, and pass other features through an "
                          "mlp with that width");
    }
    return shape_set_vector(s, count_pairs(in->n_fields), false);
}

/* ---- the op; its spec has the first column of each field, and then the input's width ---- */

static size_t common_width(const size_t *at, size_t i, size_t j)
{
    size_t a = at[i + 1] - at[i], b = at[j + 1] - at[j];
    return a < b ? a : b;
}

VECTOR_CLONES static void forward_clones(const struct op_run *r)
{
    const size_t *at = r->op->spec;
    const struct op_rows x = op_in(r, 0), y = op_out(r, 0);
    for (size_t row = 0; row < op_n_rows(r); row++) {
        const float *v = x.act + row * x.ld;
        float *pair = y.act + row * y.ld;
        for (size_t i = 1; at[i] < x.width; i++)
            for (size_t j = 0; j < i; j++)
                *pair++ = vec_dot_inline(common_width(at, i, j), v + at[i], v + at[j]);
    }
}

ALWAYS_INLINE void add_scaled(size_t n, float a, const float *restrict x,
                              float *restrict y)
{
    for (size_t i = 0; i < n; i++) y[i] += a * x[i];
}

VECTOR_CLONES static void backward_clones(const struct op_run *r)
{
    const size_t *at = r->op->spec;
    const struct op_rows x = op_in(r, 0), y = op_out(r, 0);
    for (size_t row = 0; row < op_n_rows(r); row++) {
        const float *v = x.act + row * x.ld, *pair = y.grad + row * y.ld;
        float *dv = x.grad + row * x.ld;
        if (!x.add) memset(dv, 0, x.width * sizeof *dv);
        for (size_t i = 1; at[i] < x.width; i++)
            for (size_t j = 0; j < i; j++, pair++) {
                const size_t d = common_width(at, i, j);
                add_scaled(d, *pair, v + at[j], dv + at[i]);
                add_scaled(d, *pair, v + at[i], dv + at[j]);
            }
    }
}

/* The table of ops cannot point to clones: with debugging information, ld 2.40 aborts on them. */
static void forward(const struct op_run *r)
{
    forward_clones(r);
}

static void backward(const struct op_run *r)
{
    backward_clones(r);
}

static void trace(const struct net_op *op, const struct op_trace *t)
{
    const size_t *at = op->spec;
    op_value fields[MOST_FIELDS];
    for (size_t i = 0, pair = 0; at[i] < op->in[0].width; i++) {
        fields[i] = trace_in_columns(t, op, 0, at[i], at[i + 1] - at[i]);
        for (size_t j = 0; j < i; j++) {
            const size_t d = common_width(at, i, j);
            op_value a = fields[i], b = fields[j];
            if (at[i] + d < at[i + 1]) a = trace_in_columns(t, op, 0, at[i], d);
            if (at[j] + d < at[j + 1]) b = trace_in_columns(t, op, 0, at[j], d);
            trace_out_columns(t, op, 0, pair++, 1, trace_dot(t, a, b));
        }
    }
}

static const struct op_kind op_pairs = {"pairs", forward, backward, NULL, trace};

static enum status plan(struct plan *p, const struct block *b)
{
    const struct plan_value x = plan_joined(p, &b->of);
    size_t *at = plan_take(p, b->in.n_fields + 1, sizeof *at);
    TRY(plan_status(p));
    at[0] = 0;
    for (size_t i = 0; i < b->in.n_fields; i++) at[i + 1] = at[i] + b->in.fields[i].width;
    const struct plan_op op = {.kind = &op_pairs,
                               .spec = at,
                               .in = &x,
                               .n_in = 1,
                               .widths = &b->shape.width,
                               .n_out = 1};
    return plan_give(p, b, plan_op(p, &op));
}

const struct block_kind block_pairs = {
    .name = "pairs",
    .help = "The dot products of all pairs of fields, in the order (1, 0), (2, 0), (2, "
            "1) and so on. All fields must have the same width, unless all are "
            "embeddings. A pair then multiplies as many leading columns as both have.",
    .example = "{name: products, pairs: [user_id, video_id]}",
    .flags = BLOCK_JOINS,
    .shape = shape,
    .plan = plan};
